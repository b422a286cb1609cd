using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace RaftSim.Http;

/// <summary>
/// Decorates Kestrel, so that hosted services can use Raft while they start and stop. The host starts its web server after all of
/// them, and stops it first (dotnet/aspnetcore#36122).
/// </summary>
internal sealed class SharedWebServer(IServer kestrel, RequestDrain drain, WebServerState state) : IServer
{
    private readonly Lock _gate = new();
    private bool _hasStarted;
    private (EarlyApplication Application, Task Started)? _early;

    public IFeatureCollection Features => kestrel.Features;

    /// <summary>Decorates the registered web server, if it is Kestrel. Others, such as a test server, are cast by type.</summary>
    public static void Register(IServiceCollection services)
    {
        if (services.LastOrDefault(static one => one.ServiceType == typeof(IServer) && !one.IsKeyedService) is { } registered
            && registered.ImplementationType is { Namespace: "Microsoft.AspNetCore.Server.Kestrel.Core" } kestrel)
        {
            services.AddKeyedSingleton(typeof(IServer), nameof(SharedWebServer), kestrel);
            services[services.IndexOf(registered)] = ServiceDescriptor.Singleton<IServer>(static provider => new SharedWebServer(
                provider.GetRequiredKeyedService<IServer>(nameof(SharedWebServer)),
                provider.GetRequiredService<RequestDrain>(),
                provider.GetRequiredService<WebServerState>()));
        }
    }

    /// <summary>Starts Kestrel for Raft alone, unless the host has started it. The host's start reports a failure.</summary>
    public async Task StartEarlyAsync(WebSocketEndpoint endpoint, IConfiguration? configuration)
    {
        Task started;
        lock (_gate)
        {
            if (_hasStarted)
            {
                return;
            }

            AddConfiguredAddresses(configuration);
            EarlyApplication application = new(endpoint);
            started = kestrel.StartAsync(application, CancellationToken.None);
            _early = (application, started);
        }

        await started.ConfigureAwait(false);
        state.OnListening();
    }

    public async Task StartAsync<TContext>(IHttpApplication<TContext> application, CancellationToken cancellationToken)
        where TContext : notnull
    {
        lock (_gate)
        {
            _hasStarted = true;
        }

        _early?.Application.Attach(application);
        await (_early?.Started ?? kestrel.StartAsync(application, cancellationToken)).ConfigureAwait(false);
        state.OnListening();
    }

    /// <summary>Ends only the application's requests. <see cref="StopKestrelAsync"/> follows when Raft has stopped.</summary>
    public Task StopAsync(CancellationToken cancellationToken) => drain.DrainAsync(cancellationToken);

    /// <summary>Closes the port.</summary>
    public Task StopKestrelAsync(CancellationToken cancellationToken)
    {
        Dispose();
        return kestrel.StopAsync(cancellationToken);
    }

    // The container disposes Kestrel.
    public void Dispose()
    {
        lock (_gate)
        {
            _hasStarted = true;
            _early?.Application.Reject();
        }
    }

    // The host does the same before it starts the web server, and keeps addresses that are already there.
    private void AddConfiguredAddresses(IConfiguration? configuration)
    {
        if (configuration is null || Features.Get<IServerAddressesFeature>() is not { Addresses.Count: 0 } feature)
        {
            return;
        }

        string[] urls = ListOf(WebHostDefaults.ServerUrlsKey) is [_, ..] listed ? listed :
        [
            .. ListOf(WebHostDefaults.HttpPortsKey).Select(static port => $"http://*:{port}"),
            .. ListOf(WebHostDefaults.HttpsPortsKey).Select(static port => $"https://*:{port}"),
        ];
        Array.ForEach(urls, feature.Addresses.Add);
        bool prefersUrls = configuration[WebHostDefaults.PreferHostingUrlsKey]?.ToUpperInvariant() is "TRUE" or "1";
        feature.PreferHostingUrls |= urls.Length > 0 && prefersUrls;

        string[] ListOf(string key) =>
            configuration[key]?.Split(';', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries) ?? [];
    }
}
