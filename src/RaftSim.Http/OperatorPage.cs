using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftSim.Http.Access;
using RaftSim.Http.Ui;
using RaftSim.Runtime;

namespace RaftSim.Http;

/// <summary>Adds the live page of a server to an ASP.NET program.</summary>
public static class OperatorPage
{
    /// <summary>
    /// Adds the page at <c>/ui/</c>. It shows the leader, the voters and their health, what autopilot does and why, its
    /// settings, and how many failures the cluster survives, now and in the last hour. The page sends its requests to
    /// the operator API, so call <see cref="OperatorEndpoints.MapOperatorApi"/> for the same program or group, too. The
    /// same web pages and tokens are allowed. Once the program has started, it queries the server for the state of the
    /// cluster every 5 s. If the same program or group serves variables, the page shows and edits them.
    /// </summary>
    /// <param name="endpoints">The program, or one of its route groups.</param>
    /// <param name="server">
    /// The server to query, or <see langword="null"/> to use the <see cref="IOperator"/> from the program's services.
    /// </param>
    /// <returns>
    /// All endpoints of the page together, so that the caller can require authorization or a host name for them.
    /// </returns>
    /// <exception cref="InvalidOperationException">No server is given, and none is registered.</exception>
    public static IEndpointConventionBuilder MapOperatorPage(this IEndpointRouteBuilder endpoints, IOperator? server = null)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        IServiceProvider services = endpoints.ServiceProvider;
        ApiCalls calls = OperatorEndpoints.CallsOf(endpoints, server, nameof(MapOperatorPage));
        IHostApplicationLifetime lifetime = services.GetRequiredService<IHostApplicationLifetime>();

        // The server is not created here, so that a problem with its settings is reported when the program starts.
        Lazy<IOperator> found = new(() => server ?? services.GetRequiredService<IOperator>());
        ClusterWatch watch = new(found, services.GetService<TimeProvider>() ?? TimeProvider.System);
        lifetime.ApplicationStarted.Register(() => _ = watch.RunAsync(lifetime.ApplicationStopping));
        RouteGroupBuilder group = endpoints.MapGroup("");
        group.Serve("/ui/state", new PageState(calls, watch, lifetime.ApplicationStopping).StateAsync, AccessRights.OperatorRead);
        group.Serve("/ui/rights", new PageVariables(calls).RightsAsync, AccessRights.OperatorRead);
        RoutePattern files = RoutePatternFactory.Parse(
            "/ui/{**name}", defaults: null, new RouteValueDictionary { ["name"] = new ExactPath("/ui", isPrefix: true) });
        group.Map(files, FailureGuard.Around(new PageFiles(calls).FileAsync))
            .WithDisplayName("/ui/*").WithMetadata(new EndpointAccess(AccessRights.None, AccessRights.None));
        return group;
    }
}
