using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.OutputCaching;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using RaftSim.Runtime;

namespace RaftSim.Http;

/// <summary>Runs server-to-server traffic over WebSockets on the application's HTTP port.</summary>
public static class RaftWebSocketExtensions
{
    /// <summary>
    /// Replaces the TCP transport of the server that <c>AddRaftServer</c> registers. Peer addresses are then those of the web
    /// servers, as HOST:PORT. The application must also call <see cref="MapRaftWebSockets"/>.
    /// </summary>
    public static IServiceCollection AddRaftWebSockets(this IServiceCollection services, Action<RaftWebSocketOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configure);
        services.AddOptions<RaftWebSocketOptions>().Configure(configure);
        services.TryAddSingleton<WebSocketSettings>();
        services.TryAddSingleton<WebServerState>();
        services.TryAddSingleton<WebSocketEndpoint>();
        services.TryAddSingleton<RequestDrain>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IStartupFilter, RequestDrain>(
            static provider => provider.GetRequiredService<RequestDrain>()));
        services.AddHostedService<WebSocketLifecycle>();
        SharedWebServer.Register(services);
        services.AddOptions<RaftServerOptions>()
            .PostConfigure<WebSocketEndpoint>(static (options, endpoint) => endpoint.Configure(options));
        services.AddOptions<OutputCacheOptions>().PostConfigure<WebSocketEndpoint>(ExemptPeers);
        return services;
    }

    /// <summary>
    /// Maps the endpoint to which the other servers connect. It authenticates them itself, so the application's fallback
    /// authorization policy does not apply to it.
    /// </summary>
    public static IEndpointConventionBuilder MapRaftWebSockets(this IEndpointRouteBuilder endpoints)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        WebSocketEndpoint endpoint = endpoints.ServiceProvider.GetService<WebSocketEndpoint>()
            ?? throw new InvalidOperationException($"{nameof(MapRaftWebSockets)} needs services.{nameof(AddRaftWebSockets)}");
        string path = endpoints.ServiceProvider.GetRequiredService<WebSocketSettings>().Path;
        return endpoints.Map(path, endpoint.Pipeline)
            .AllowAnonymous().DisableRequestTimeout().DisableOutputCache().WithDisplayName("Raft").WithMetadata(endpoint);
    }

    // An output cache before routing does not see the endpoint's metadata. It would hold every upgrade until the first has ended.
    private static void ExemptPeers(OutputCacheOptions cache, WebSocketEndpoint endpoint) => cache.AddBasePolicy(
        policy => policy.With(context => endpoint.IsPeerRequest(context.HttpContext.Request)).NoCache(),
        excludeDefaultPolicy: true);
}
