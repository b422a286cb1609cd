using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Autopilot;
using RaftSim.Http.Access;
using RaftSim.Http.Bodies;
using RaftSim.Server;
using static RaftSim.Http.ApiPipeline;

namespace RaftSim.Http;

/// <summary>
/// The status and agent endpoints, which clients typically call first: the leader, the members, and the state of the queried
/// server.
/// </summary>
internal sealed class AgentApi(ApiPipeline api)
{
    /// <summary>Maps the routes and their required permissions.</summary>
    public void MapTo(RouteGroupBuilder group)
    {
        group.Serve("/v1/status/leader", StatusLeaderAsync, AclPermissions.None);
        group.Serve("/v1/status/peers", StatusPeersAsync, AclPermissions.None);
        group.Serve("/v1/agent/members", MembersAsync, AclPermissions.NodeRead);
        group.Serve("/v1/agent/servers", ServersAsync, AclPermissions.AgentRead);
        group.Serve("/v1/agent/self", SelfAsync, AclPermissions.AgentRead);
        group.Serve("/v1/agent/health", HealthAsync, AclPermissions.None);
        group.Serve("/v1/regions", RegionsAsync, AclPermissions.None);
        group.Serve("/v1/nodes", NodesAsync, AclPermissions.NodeRead);
    }

    /// <summary><c>GET /v1/status/leader</c>: returns the Raft address of the leader.</summary>
    private Task StatusLeaderAsync(HttpContext context) => GetAsync(context, request => ReadAsync<RaftConfigurationReply>(
        request,
        stale => new GetRaftConfigurationRequest(stale),
        reply => Json(request, json => json.Text(LeaderOf(reply)))));

    /// <summary><c>GET /v1/status/peers</c>: returns the Raft addresses of the configuration.</summary>
    private Task StatusPeersAsync(HttpContext context) => GetAsync(context, request => ReadAsync<RaftConfigurationReply>(
        request,
        stale => new GetRaftConfigurationRequest(stale),
        reply => JsonList(request, reply.Servers.Select(server => server.Address.ToString()))));

    /// <summary><c>GET /v1/regions</c>: returns the only region.</summary>
    private Task RegionsAsync(HttpContext context) => GetAsync(context, request =>
        ReadInAnyRegionAsync(request, _ => JsonList(request, [request.Server.Region])));

    /// <summary><c>GET /v1/nodes</c>: returns an empty list, because there are no Nomad client nodes here.</summary>
    private Task NodesAsync(HttpContext context) => GetAsync(context, async request =>
    {
        if (!ReadOptions.TryRead(request.Query, out bool isStale, out string error))
        {
            return ApiResult.Error(StatusCodes.Status400BadRequest, error);
        }

        ApiResult response = await CallAsync(
            request, new GetRaftConfigurationRequest(isStale), (RaftConfigurationReply _) => JsonList(request, []))
            .ConfigureAwait(false);
        if (response.Status != StatusCodes.Status200OK)
        {
            return response;
        }

        // The list never changes. Block anyway, or a client that watches it would busy-loop.
        (ulong minIndex, TimeSpan wait) = BlockingQuery.ParseWait(request.Query);
        if (minIndex > 0)
        {
            using CancellationTokenSource linked = BlockingQuery.LinkCancellation(context);
            TimeProvider time = context.RequestServices.GetService<TimeProvider>() ?? TimeProvider.System;
            await Task.Delay(wait, time, linked.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        BlockingQuery.SetIndex(request, new LogIndex(1));
        await BlockingQuery.SetLeaderAsync(request, isStale).ConfigureAwait(false);
        return response;
    });

    /// <summary><c>GET /v1/agent/members</c>: returns the servers that the queried one knows.</summary>
    private Task MembersAsync(HttpContext context) => GetAsync(context, request =>
        ReadInAnyRegionAsync(request, reply => ApiResult.Json(AgentBody.Members(reply, request))));

    /// <summary><c>GET /v1/agent/servers</c>: returns the Raft addresses of the live servers.</summary>
    private Task ServersAsync(HttpContext context) => GetAsync(context, request => QueryAgentAsync(request, reply => JsonList(
        request, reply.Members.Where(member => member.Status == NodeStatus.Alive).Select(member => member.Address.ToString()))));

    /// <summary><c>GET /v1/agent/self</c>: returns the queried server itself, with current metrics.</summary>
    private Task SelfAsync(HttpContext context) => GetAsync(context, request =>
        QueryAgentAsync(request, reply => ApiResult.Json(AgentBody.Self(reply, request))));

    /// <summary>
    /// <c>GET /v1/agent/health</c>: returns 200 if there is a leader, otherwise 500 with the same kind of body.
    /// </summary>
    private Task HealthAsync(HttpContext context) => GetAsync(context, async request =>
    {
        IReadOnlyList<string> types = request.Query.All("type");
        bool checksServer = types.Count == 0 || types.Contains("server", StringComparer.Ordinal);
        string problem = "";
        if (checksServer)
        {
            ApiResult failure = await ReadAsync<RaftConfigurationReply>(
                request,
                stale => new GetRaftConfigurationRequest(stale),
                reply =>
                {
                    problem = LeaderOf(reply).Length == 0 ? "no leader" : "";
                    return default;
                }).ConfigureAwait(false);
            if (failure.Status == StatusCodes.Status500InternalServerError)
            {
                problem = Encoding.UTF8.GetString(failure.Body.Span);
            }
            else if (failure.Status != 0)
            {
                return failure;
            }
        }

        return AgentBody.Health(
            types.Contains("client", StringComparer.Ordinal), checksServer ? problem : null, request.IsPretty);
    });

    private Task GetAsync(HttpContext context, Func<ApiRequest, Task<ApiResult>> response) => api.ServeAsync(
        context, request => request.Method is "GET" ? response(request) : Task.FromResult(WrongMethod));

    // Checks the parameters of a read. The request stays on this server, so its region does not matter.
    private static Task<ApiResult> ReadInAnyRegionAsync(ApiRequest request, Func<AgentReply, ApiResult> response) =>
        ReadOptions.TryRead(request.Query, out _, out string error) ? QueryAgentAsync(request, response) : BadRequest(error);

    private static async Task<ApiResult> QueryAgentAsync(ApiRequest request, Func<AgentReply, ApiResult> response)
    {
        GetAgentRequest query = new();
        return request.Denial ?? ToResponse(
            query, await request.Server.RequestAsync(query, request.Context.RequestAborted).ConfigureAwait(false), response);
    }

    private static string LeaderOf(RaftConfigurationReply reply) =>
        reply.Servers.FirstOrDefault(static server => server.IsLeader)?.Address.ToString() ?? "";

    private static ApiResult JsonList(ApiRequest request, IEnumerable<string> values) =>
        Json(request, json => json.Array(values, json.Text));
}
