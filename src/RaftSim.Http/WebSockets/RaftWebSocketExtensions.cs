using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using RaftSim.Runtime;

namespace RaftSim.Http;

/// <summary>Lets the servers talk to each other over WebSockets, on the program's own HTTP port.</summary>
public static class RaftWebSocketExtensions
{
    /// <summary>
    /// Replaces the TCP transport of the server that <c>AddRaftServer</c> adds. The addresses in its peers are then those of the
    /// web servers, as HOST:PORT. The program must also call <see cref="MapRaftWebSockets"/>.
    /// </summary>
    public static IServiceCollection AddRaftWebSockets(this IServiceCollection services, Action<RaftWebSocketOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configure);
        services.AddOptions<RaftWebSocketOptions>().Configure(configure);
        services.TryAddSingleton<WebSocketEndpoint>();
        services.AddOptions<RaftServerOptions>()
            .PostConfigure<WebSocketEndpoint>(static (options, endpoint) => endpoint.Configure(options));
        return services;
    }

    /// <summary>
    /// Adds the endpoint to which the other servers connect. It authenticates them itself, so the program's fallback
    /// authorization policy does not apply to it.
    /// </summary>
    public static IEndpointConventionBuilder MapRaftWebSockets(this IEndpointRouteBuilder endpoints)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        WebSocketEndpoint endpoint = endpoints.ServiceProvider.GetService<WebSocketEndpoint>()
            ?? throw new InvalidOperationException($"{nameof(MapRaftWebSockets)} needs services.{nameof(AddRaftWebSockets)}");
        string path = endpoints.ServiceProvider.GetRequiredService<IOptions<RaftWebSocketOptions>>().Value.Path;
        IApplicationBuilder pipeline = endpoints.CreateApplicationBuilder().UseWebSockets();
        pipeline.Run(endpoint.AcceptAsync);
        return endpoints.Map(path, pipeline.Build()).AllowAnonymous().DisableRequestTimeout().WithDisplayName("Raft");
    }
}
