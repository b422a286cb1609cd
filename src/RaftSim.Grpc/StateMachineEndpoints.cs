using Grpc.AspNetCore.Server.Model;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using RaftSim.Http.Access;

namespace RaftSim.Grpc;

/// <summary>Adds the state machine of a server to an ASP.NET program, for callers of gRPC.</summary>
public static class StateMachineEndpoints
{
    private static readonly TimeSpan _pingDelay = TimeSpan.FromMinutes(2);

    /// <summary>
    /// Adds the services that <see cref="MapStateMachine"/> needs, gRPC included. Unless the program has set
    /// <see cref="Http2Limits.KeepAlivePingDelay"/>, connections over HTTP/2 are pinged every 2 min.
    /// </summary>
    /// <param name="services">The services of the program.</param>
    public static IServiceCollection AddStateMachineEndpoints(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.AddGrpc();

        // A call of a client stays open. Without pings, so would those of machines that are gone.
        services.PostConfigure<KestrelServerOptions>(static kestrel =>
        {
            Http2Limits limits = kestrel.Limits.Http2;
            limits.KeepAlivePingDelay = limits.KeepAlivePingDelay == TimeSpan.MaxValue ? _pingDelay : limits.KeepAlivePingDelay;
        });
        services.TryAddSingleton<CallMemory>();
        services.TryAddSingleton<CallGuard>();
        services.TryAddEnumerable(
            ServiceDescriptor.Singleton<IServiceMethodProvider<StateMachineService>, StateMachineMethods>());
        return services;
    }

    /// <summary>
    /// Adds the calls of <c>state_machine.proto</c>, which apply commands and answer queries through the program's
    /// server. The listening port must speak HTTP/2: without TLS, only a port of its own can. Access control follows the
    /// settings of the operator API: queries need <c>operator:read</c>, everything else <c>operator:write</c>.
    /// </summary>
    /// <param name="endpoints">The program, or one of its route groups.</param>
    /// <returns>All calls together, so that the caller can require authorization or a host name for them.</returns>
    public static IEndpointConventionBuilder MapStateMachine(this IEndpointRouteBuilder endpoints)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        GrpcServiceEndpointConventionBuilder calls = endpoints.MapGrpcService<StateMachineService>();
        CallGuard guard = endpoints.ServiceProvider.GetRequiredService<CallGuard>();
        calls.Add(call =>
        {
            // The other endpoints answer calls that do not exist, and read nothing.
            if (call.Metadata.FirstOrDefault(static item => item is AccessRights) is AccessRights needed
                && call.RequestDelegate is { } grpc)
            {
                call.RequestDelegate = context => guard.ServeAsync(context, needed, grpc);
            }
        });
        return calls;
    }
}
