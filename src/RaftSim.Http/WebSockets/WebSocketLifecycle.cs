using System.Net;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RaftSim.Runtime;

namespace RaftSim.Http;

/// <summary>Orders the start and the stop of the Raft server and the web server, whose port it shares.</summary>
internal sealed class WebSocketLifecycle(
    IServiceProvider services, WebSocketSettings settings, WebServerState state, RequestDrain drain,
    IHostApplicationLifetime lifetime, ILoggerFactory loggers) : IHostedLifecycleService, IDisposable
{
    // Most applications start their web server well within this time after Raft.
    private static readonly TimeSpan _earlyStartDelay = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _disposed = new();
    private readonly ILogger _logger = WebSocketLog.LoggerOf(loggers);
    private readonly ServerHost? _server = services.GetService<ServerHost>();
    private readonly IServer? _webServer = services.GetService<IServer>();

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        if (_server is not null)
        {
            _ = UnblockStartAsync(_server, _disposed.Token);
        }

        return Task.CompletedTask;
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        state.OnListening();
        if (_server is not null)
        {
            RequireTls(_server);
            WarnIfUnprotected(_server);
        }

        return Task.CompletedTask;
    }

    // A web server that is not decorated stops first, and would wait for the connections of the other servers.
    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        if (_webServer is not SharedWebServer && _server is not null)
        {
            lifetime.StopApplication();
            await drain.DrainAsync(cancellationToken).ConfigureAwait(false);
            await _server.StopAsync(CancellationToken.None).ConfigureAwait(false);
        }
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) =>
        (_webServer as SharedWebServer)?.StopKestrelAsync(cancellationToken) ?? Task.CompletedTask;

    public void Dispose() => _disposed.Cancel();

    private async Task UnblockStartAsync(ServerHost server, CancellationToken cancellation)
    {
        await server.WhenStatusAsync(static status => status.IsStarted, cancellation).ConfigureAwait(false);
        TimeProvider time = services.GetRequiredService<IOptions<RaftServerOptions>>().Value.SystemTime;
        await Task.Delay(_earlyStartDelay, time, cancellation).ConfigureAwait(false);
        if (drain.IsInstalled)
        {
            return;
        }

        // The early start bypasses the application's middleware, which may be all that protects an anonymous endpoint.
        if (_webServer is not SharedWebServer shared || settings.Current.IsAnonymous)
        {
            WebSocketLog.StartBlocked(_logger, settings.Current.IsAnonymous
                ? "set Secrets instead of AllowAnonymous"
                : "call AddRaftWebSockets after UseKestrel");
            return;
        }

        WebSocketLog.StartingEarly(_logger);
        try
        {
            await shared.StartEarlyAsync(services.GetRequiredService<WebSocketEndpoint>(), services.GetService<IConfiguration>())
                .ConfigureAwait(false);
            RequireTls(server);
        }
        catch (Exception e)
        {
            WebSocketLog.StartBlocked(_logger, $"correct this: {e.Message}");
        }
    }

    private void RequireTls(ServerHost server)
    {
        if (state.LacksTls(settings.Current.Options, server.Address))
        {
            throw new ServerFailedException(
                $"the address {server.Address} of {server.Name} serves plain HTTP, so anyone on the network between the servers "
                + "could read and change all data. Give every server an address that serves HTTPS, as "
                + "src/RaftSim.Http/WEBSOCKETS.md shows. Or, if that network is private, set UseTls to false in "
                + "AddRaftWebSockets");
        }
    }

    private void WarnIfUnprotected(ServerHost server)
    {
        string?[] missing =
        [
            settings.Current.IsAnonymous ? "authentication of servers (RaftWebSocketOptions.Secrets)" : null,
            state.UsesTls(settings.Current.Options, server.Address) ? null : "HTTPS between servers",
        ];
        ILogger events = QueuedLoggerFactory.Of(loggers).CreateLogger(ServerHost.EventLogCategory);
        foreach (BindingAddress bound in state.Addresses.Where(static one => one is { IsUnixPipe: false, IsNamedPipe: false }))
        {
            IPAddress unnamed = bound.Host is "localhost" ? IPAddress.Loopback : IPAddress.Any;
            IPEndPoint address = new(IPAddress.TryParse(bound.Host, out IPAddress? ip) ? ip : unnamed, bound.Port);
            ServerLog.WarnIfUnprotected(events, server.Name, address, [.. missing.OfType<string>()]);
        }
    }
}
