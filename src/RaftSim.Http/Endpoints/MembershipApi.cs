using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftSim.Http.Access;
using RaftSim.Http.Go;
using RaftSim.Server;
using static RaftSim.Http.ApiPipeline;

namespace RaftSim.Http;

/// <summary>Lets servers join and leave through any server.</summary>
internal sealed class MembershipApi(ApiPipeline api, BodyReader bodies)
{
    /// <summary>Maps the routes and their required permissions.</summary>
    public void MapTo(RouteGroupBuilder group)
    {
        // Nomad lets anyone join servers. Here that would let a stranger bring back a server that an operator has removed.
        group.Serve("/v1/agent/join", JoinAsync, AclPermissions.AgentWrite);
        group.Serve("/v1/agent/force-leave", ForceLeaveAsync, AclPermissions.AgentWrite);
        group.Serve("/v1/agent/leave", LeaveAsync, AclPermissions.AgentWrite);
    }

    /// <summary>
    /// <c>PUT</c> or <c>POST /v1/agent/join</c>: joins the queried server and those at the addresses in one cluster.
    /// </summary>
    private Task JoinAsync(HttpContext context) => api.ServeAsync(context, request => request switch
    {
        { Method: not ("PUT" or "POST") } => Task.FromResult(WrongMethod),
        _ when request.Has(AclPermissions.Unknown) => Task.FromResult(ApiResult.Error(
            StatusCodes.Status500InternalServerError,
            "No cluster leader, so this server cannot check tokens. Send its Raft address to a server of the cluster instead")),
        { Denial: { } denial } => Task.FromResult(denial),
        _ => WriteCheck.WithoutBodyAsync(request, bodies, ["address"], JoinAsync),
    });

    private static Task<ApiResult> JoinAsync(ApiRequest request)
    {
        IReadOnlyList<string> addresses = request.Query.All("address");
        if (addresses.Count == 0)
        {
            return BadRequest("missing address to join");
        }

        foreach (string address in addresses)
        {
            if (TransferTarget.ValidateAddress(address) is { Length: > 0 } reason)
            {
                return Task.FromResult(JoinResponse(request, new JoinReply(0, $"address {GoText.Quote(address)}: {reason}", "")));
            }
        }

        JoinRequest join = new([.. addresses.Select(static address => new ServerAddress(address))]);
        return CallAsync(request, join, (JoinReply reply) => JoinResponse(request, reply));
    }

    /// <summary>
    /// <c>PUT</c> or <c>POST /v1/agent/force-leave</c>: removes a failed server from the Raft configuration, or from those
    /// that autopilot has removed and that may return. An unknown server is not an error.
    /// </summary>
    private Task ForceLeaveAsync(HttpContext context) => WriteAsync(context, ["node", "prune"], async request =>
    {
        string? node = request.Query.NonEmpty("node");
        if (node is null)
        {
            return ApiResult.Error(StatusCodes.Status400BadRequest, "missing node to force leave");
        }

        // The parameter is only checked. Servers here do not keep a separate list of members that could be pruned.
        if (request.Query.NonEmpty("prune") is { } prune && !Strconv.TryParseBool(prune, out _))
        {
            return ApiResult.Error(StatusCodes.Status400BadRequest, "invalid prune value");
        }

        ServerLabel? found = null;
        ApiResult response = await CallAsync(request, new GetRaftConfigurationRequest(false), (RaftConfigurationReply reply) =>
        {
            // A replaced server stays in the list of removed servers, so a name resolves to the current member first.
            ServerSelector selector = new(node, PeerResolver.LabelsOf(reply.Servers, request.Server.Region));
            if (selector.IsUnknown)
            {
                selector = new(node, PeerResolver.LabelsOf(reply.Absent, request.Server.Region));
            }

            found = selector.Server;
            return found is null && !selector.IsUnknown
                ? ApiResult.Error(StatusCodes.Status400BadRequest, selector.Error)
                : ApiResult.Empty(StatusCodes.Status200OK);
        }).ConfigureAwait(false);
        return found is null ? response : await CallAsync(
            request,
            new RemoveServerRequest(found.Id, null) { OnlyFailed = true },
            (DoneReply _) => response,
            failure => failure.Kind == ServerErrorKind.NotFound ? response : null).ConfigureAwait(false);
    });

    /// <summary>
    /// <c>PUT</c> or <c>POST /v1/agent/leave</c>, as in Consul: the queried server leaves the cluster and stops.
    /// </summary>
    private Task LeaveAsync(HttpContext context) => WriteAsync(context, [], request =>
        CallAsync(request, new LeaveRequest(), (DoneReply _) => ApiResult.Empty(StatusCodes.Status200OK)));

    private Task WriteAsync(HttpContext context, string[] parameters, Func<ApiRequest, Task<ApiResult>> response) =>
        api.ServeAsync(context, request => (request.Method is "PUT" or "POST" ? request.Denial : WrongMethod) is { } rejection
            ? Task.FromResult(rejection)
            : WriteCheck.WithoutBodyAsync(request, bodies, parameters, response));

    private static ApiResult JoinResponse(ApiRequest request, JoinReply reply) => Json(request, json =>
    {
        json.BeginObject();
        json.Text("error", reply.Error);
        json.Number("num_joined", reply.Joined);
        json.Text("warning", reply.Warning);
        json.EndObject();
    });
}
