using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Runtime;

namespace RaftSim.Http;

/// <summary>What the transport needs to know about the application's web server, which starts later.</summary>
internal sealed class WebServerState(IServiceProvider services)
{
    private readonly TaskCompletionSource _listening = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _hasRoutes;

    /// <summary>The route of the endpoint with the prefix of its group; <see langword="null"/> if it is not known.</summary>
    public string? Route => _hasRoutes ? field ??= FindRoute() : null;

    /// <summary>The addresses at which the web server listens; empty before it starts.</summary>
    public IReadOnlyList<BindingAddress> Addresses =>
    [
        .. services.GetService<IServer>()?.Features.Get<IServerAddressesFeature>()?.Addresses.Select(BindingAddress.Parse) ?? [],
    ];

    /// <summary>Records that the application's pipeline is built.</summary>
    public void OnRoutesBuilt() => _hasRoutes = true;

    /// <summary>Records that the web server listens.</summary>
    public void OnListening() => _listening.TrySetResult();

    /// <summary>Waits until <see cref="Addresses"/> are known.</summary>
    public Task WaitForAddressesAsync(CancellationToken cancellation) =>
        _hasRoutes && Addresses.Count > 0 ? Task.CompletedTask : _listening.Task.WaitAsync(cancellation);

    /// <summary>Whether a server connects to the others by HTTPS: see <see cref="RaftWebSocketOptions.UseTls"/>.</summary>
    public bool UsesTls(RaftWebSocketOptions options, ServerAddress self) =>
        options.UseTls ?? (NeedsTls(options, self) || !Serves(Uri.UriSchemeHttp, self));

    /// <summary>Whether the servers would need HTTPS, but this one's address does not serve it.</summary>
    public bool LacksTls(RaftWebSocketOptions options, ServerAddress self) =>
        NeedsTls(options, self) && Serves(Uri.UriSchemeHttp, self) && !Serves(Uri.UriSchemeHttps, self);

    private static bool NeedsTls(RaftWebSocketOptions options, ServerAddress self) =>
        options is { UseTls: null, AllowAnonymous: false } && TcpAddress.Parse(self) is { IsLoopback: false };

    // A host name does not say which binding it reaches, so only the port is compared. It can serve both schemes.
    private bool Serves(string scheme, ServerAddress self) =>
        Addresses.Any(bound =>
            bound.Scheme.Equals(scheme, StringComparison.Ordinal) && bound.Port == TcpAddress.Parse(self)?.Port);

    private string? FindRoute()
    {
        RouteEndpoint? endpoint = services.GetService<EndpointDataSource>()?.Endpoints.OfType<RouteEndpoint>()
            .FirstOrDefault(static one => one.Metadata.GetMetadata<WebSocketEndpoint>() is not null);
        return endpoint?.RoutePattern is { Parameters.Count: 0, RawText: { } text } ? $"/{text.TrimStart('/')}" : null;
    }
}
