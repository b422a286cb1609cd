using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using RaftSim.Http.Access;
using RaftSim.Runtime;

namespace RaftSim.Http;

/// <summary>Adds Nomad's operator API to an ASP.NET program. Source: Nomad HTTP API, "Operator".</summary>
public static class OperatorEndpoints
{
    /// <summary>
    /// Adds the operator endpoints: those below <c>/v1/operator/raft/</c>, the autopilot endpoints below
    /// <c>/v1/operator/</c> and <c>/operator/</c>, and <c>/v1/operator/snapshot</c>. Also adds the endpoints that
    /// clients query first: <c>/v1/status/</c>, <c>/v1/agent/</c>, <c>/v1/regions</c>, <c>/v1/nodes</c> and
    /// <c>/v1/metrics</c>. The rest of the program does not change: headers, compression and the replies to wrong
    /// methods follow Nomad only on these paths, and an endpoint that the program itself maps on one of them has
    /// priority. Web pages of other origins are rejected, except those in <see cref="OperatorApiOptions"/>.
    /// </summary>
    /// <param name="endpoints">The program, or one of its route groups.</param>
    /// <param name="server">
    /// The server to query, or <see langword="null"/> to use the <see cref="IOperator"/> from each request's services.
    /// </param>
    /// <returns>All endpoints together, so that the caller can require authorization or a host name for them.</returns>
    /// <exception cref="InvalidOperationException">No server is given, and none is registered.</exception>
    public static IEndpointConventionBuilder MapOperatorApi(
        this IEndpointRouteBuilder endpoints, IOperator? server = null)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        OperatorApiOptions options = OptionsOf(endpoints);
        ApiCalls calls = CallsOf(endpoints, server, nameof(MapOperatorApi));
        BodyReader bodies = new(options.Limits);
        OperatorApi api = new(calls, bodies);
        RouteGroupBuilder group = endpoints.MapGroup("");
        Map(group, "/v1/operator/raft/", "configuration", api.RaftConfigurationAsync);
        Map(group, "/v1/operator/raft/", "peer", api.RaftPeerAsync);
        Map(group, "/v1/operator/raft/", "transfer-leadership", api.TransferLeadershipAsync);
        Map(group, "/v1/operator/raft/", null, api.UnknownRaftPathAsync);
        foreach (string folder in new[] { "/v1/operator/autopilot/", "/operator/autopilot/" })
        {
            Map(group, folder, "configuration", api.AutopilotConfigurationAsync);
            Map(group, folder, "health", api.AutopilotHealthAsync);
            Map(group, folder, "explain", api.AutopilotExplanationAsync);
            Map(group, folder, "state", api.AutopilotStateAsync);
        }

        Map(group, "/v1/operator/", "snapshot", new SnapshotApi(calls).SnapshotAsync);
        MapAgent(group, new AgentApi(calls));
        MembershipApi membership = new(calls);
        Map(group, "/v1/agent/", "join", membership.JoinAsync);
        Map(group, "/v1/agent/", "force-leave", membership.ForceLeaveAsync);
        Map(group, "/v1/agent/", "leave", membership.LeaveAsync);
        MapAccess(group, new AccessCalls(calls, bodies, TimeProvider.System));
        MetricsApi metrics = new(calls, options);
        endpoints.ServiceProvider.GetService<IHostApplicationLifetime>()?.ApplicationStopped.Register(metrics.Dispose);
        Map(group, "/v1/", "metrics", metrics.MetricsAsync);
        Map(group, "/v1/", "openapi.json", new ApiDescription(calls).ReadAsync);
        return group;
    }

    /// <summary>Creates the parts that all endpoints of one mapping share. Throws if there is no server to query.</summary>
    internal static ApiCalls CallsOf(IEndpointRouteBuilder endpoints, IOperator? server, string caller)
    {
        if (server is null
            && endpoints.ServiceProvider.GetService<IServiceProviderIsService>()?.IsService(typeof(IOperator)) == false)
        {
            throw new InvalidOperationException(
                $"No {nameof(IOperator)} is registered: add a server to the services, or give one to {caller}.");
        }

        OperatorApiOptions options = OptionsOf(endpoints);
        return new(server, new PageGuard(options), new AccessControl(options.Access, TimeProvider.System));
    }

    private static OperatorApiOptions OptionsOf(IEndpointRouteBuilder endpoints) =>
        endpoints.ServiceProvider.GetService<IOptions<OperatorApiOptions>>()?.Value.Checked() ?? new OperatorApiOptions();

    private static void MapAccess(RouteGroupBuilder group, AccessCalls calls)
    {
        TokenApi tokens = new(calls);
        PolicyApi policies = new(calls);
        Map(group, "/v1/acl/", "bootstrap", tokens.BootstrapAsync);
        Map(group, "/v1/acl/", "tokens", tokens.TokensAsync);
        Map(group, "/v1/acl/", "token", tokens.NewTokenAsync);
        Map(group, "/v1/acl/token/", "self", tokens.OwnTokenAsync);
        Map(group, "/v1/acl/token/", null, tokens.TokenAsync);
        Map(group, "/v1/acl/", "policies", policies.PoliciesAsync);
        Map(group, "/v1/acl/policy/", null, policies.PolicyAsync);
    }

    private static void MapAgent(RouteGroupBuilder group, AgentApi api)
    {
        Map(group, "/v1/status/", "leader", api.StatusLeaderAsync);
        Map(group, "/v1/status/", "peers", api.StatusPeersAsync);
        Map(group, "/v1/agent/", "members", api.MembersAsync);
        Map(group, "/v1/agent/", "servers", api.ServersAsync);
        Map(group, "/v1/agent/", "self", api.SelfAsync);
        Map(group, "/v1/agent/", "health", api.HealthAsync);
        Map(group, "/v1/", "regions", api.RegionsAsync);
        Map(group, "/v1/", "nodes", api.NodesAsync);
    }

    /// <summary>
    /// Makes a program that serves nothing else answer like Nomad on all paths. <c>/</c> redirects to <c>/ui/</c> with
    /// its query. Every unmapped path gets status 404 without a body, with the same compression and headers as all
    /// other replies.
    /// </summary>
    /// <param name="endpoints">The program.</param>
    public static IEndpointConventionBuilder MapNomadConventions(this IEndpointRouteBuilder endpoints)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        RequestDelegate unmapped = context => Unmapped(context.Request).WriteAsync(context);
        return endpoints.MapFallback("/{**path}", FailureGuard.Around(unmapped));
    }

    // Endpoints accept every method and check it themselves, because routing would answer a wrong method with its own
    // 405 and Allow header.
    internal static void Map(RouteGroupBuilder group, string folder, string? name, RequestDelegate handler)
    {
        ExactPath exact = new(folder + name, isPrefix: name is null);
        RoutePattern pattern = RoutePatternFactory.Parse(
            folder + (name is null ? "{**name}" : "{name}"),
            defaults: null,
            parameterPolicies: new RouteValueDictionary { ["name"] = exact });
        group.Map(pattern, FailureGuard.Around(handler))
            .WithDisplayName(folder + (name ?? "*")).WithMetadata(EndpointAccess.Of(folder + name));
    }

    // The target is relative, because a proxy may serve all of this below a prefix.
    private static Answer Unmapped(HttpRequest request) => request.Path.Value is "/"
        ? Answer.Redirect("ui/" + (request.QueryString.Value is { Length: > 1 } query ? query : ""))
        : Answer.Empty(StatusCodes.Status404NotFound);
}
