using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftSim.Autopilot;
using RaftSim.Http.Access;
using RaftSim.Http.Go;
using RaftSim.Http.Bodies;
using RaftSim.Server;
using static RaftSim.Http.ApiPipeline;

namespace RaftSim.Http;

/// <summary>The operator API's handlers: validate the parameters in Nomad's order, call the server, and respond.</summary>
internal sealed class OperatorApi(ApiPipeline api, BodyReader bodies)
{
    // The response to a wrong method on most of these paths, where other APIs use status 405.
    private static readonly ApiResult NotFound = ApiResult.Error(StatusCodes.Status404NotFound, "Invalid method");

    private readonly SharedReads<RaftConfigurationReply> _raftConfiguration = new(
        stale => new GetRaftConfigurationRequest(stale),
        (reply, isPretty) => ApiResult.Json(RaftConfigurationBody.Encode(reply, isPretty)));

    private readonly SharedReads<AutopilotConfigReply> _autopilotConfiguration = new(
        stale => new GetAutopilotConfigRequest(stale),
        (reply, isPretty) => ApiResult.Json(AutopilotConfigurationBody.Encode(reply, isPretty)));

    private readonly SharedReads<AutopilotHealthReply> _autopilotHealth = new(
        _ => new GetAutopilotHealthRequest(),
        (reply, isPretty) => ApiResult.Json(
            AutopilotHealthBody.Encode(reply.State, isPretty),
            reply.State is { Healthy: true } ? StatusCodes.Status200OK : StatusCodes.Status429TooManyRequests));

    /// <summary>Maps the routes and their required permissions.</summary>
    public void MapTo(RouteGroupBuilder group)
    {
        group.Serve("/v1/operator/raft/configuration", RaftConfigurationAsync, AclPermissions.Management);
        group.Serve("/v1/operator/raft/peer", RaftPeerAsync, AclPermissions.Management);
        group.Serve("/v1/operator/raft/transfer-leadership", TransferLeadershipAsync, AclPermissions.Management);
        group.Serve("/v1/operator/raft/", UnknownRaftPathAsync, AclPermissions.None);
        foreach (string prefix in new[] { "/v1/operator/autopilot/", "/operator/autopilot/" })
        {
            group.Serve(
                prefix + "configuration", AutopilotConfigurationAsync, AclPermissions.OperatorRead, AclPermissions.OperatorWrite);
            group.Serve(prefix + "health", AutopilotHealthAsync, AclPermissions.OperatorRead);
            group.Serve(prefix + "explain", AutopilotExplanationAsync, AclPermissions.OperatorRead);
            group.Serve(prefix + "state", AutopilotStateAsync, AclPermissions.OperatorRead);
        }
    }

    /// <summary><c>GET /v1/operator/raft/configuration</c>.</summary>
    private Task RaftConfigurationAsync(HttpContext context) => api.ServeAsync(context, request => request.Method switch
    {
        "GET" => _raftConfiguration.ReadAsync(request),

        // This is the only path that responds to an unsupported method with an empty body.
        _ => Task.FromResult(ApiResult.Empty(StatusCodes.Status405MethodNotAllowed)),
    });

    /// <summary><c>DELETE /v1/operator/raft/peer</c>.</summary>
    private Task RaftPeerAsync(HttpContext context) => api.ServeAsync(context, request => request.Method switch
    {
        // python-nomad sends stale, which has no effect.
        "DELETE" => WriteCheck.WithoutBodyAsync(request, bodies, ["id", "address", "stale"], static removal =>
            PeerResolver.ServeAsync(removal, isRemoval: true, id => RemoveAsync(removal, id, null), RemovePeerAsync)),
        _ => Task.FromResult(NotFound),
    });

    /// <summary><c>PUT</c> or <c>POST /v1/operator/raft/transfer-leadership</c>.</summary>
    private Task TransferLeadershipAsync(HttpContext context) => api.ServeAsync(context, request => request.Method switch
    {
        "PUT" or "POST" => WriteCheck.WithoutBodyAsync(request, bodies, ["id", "address"], static transfer =>
            PeerResolver.ServeAsync(transfer, isRemoval: false, id => TransferAsync(transfer, new(id, null)), TransferAsync)),
        _ => Task.FromResult(WrongMethod),
    });

    /// <summary>Handles every other path below <c>/v1/operator/raft/</c>, with any method.</summary>
    private Task UnknownRaftPathAsync(HttpContext context) => api.ServeAsync(context, _ => Task.FromResult(NotFound));

    /// <summary><c>GET</c> and <c>PUT …/autopilot/configuration</c>.</summary>
    private Task AutopilotConfigurationAsync(HttpContext context) => api.ServeAsync(context, request => request.Method switch
    {
        "GET" => _autopilotConfiguration.ReadAsync(request),
        "PUT" => WriteCheck.Refusal(request, "cas") is { } refusal
            ? Task.FromResult(refusal)
            : SetAutopilotConfigurationAsync(request),
        _ => Task.FromResult(NotFound),
    });

    /// <summary>
    /// <c>GET …/autopilot/health</c>: returns 200 if the cluster is healthy, otherwise 429. Always served by the leader;
    /// <c>stale</c> is ignored.
    /// </summary>
    private Task AutopilotHealthAsync(HttpContext context) => api.ServeAsync(context, request => request.Method switch
    {
        "GET" => _autopilotHealth.ReadAsync(request),
        _ => Task.FromResult(NotFound),
    });

    /// <summary>
    /// <c>GET …/autopilot/explain</c>, which Nomad does not have. Always served by the leader; <c>stale</c> is ignored.
    /// </summary>
    private Task AutopilotExplanationAsync(HttpContext context) => api.ServeAsync(context, request => request.Method switch
    {
        "GET" => ExplainAsync(request),
        _ => Task.FromResult(NotFound),
    });

    // The leader's explanation lacks a pending skip, which the queried server knows of itself.
    private static async Task<ApiResult> ExplainAsync(ApiRequest request)
    {
        if (!ReadOptions.TryRead(request.Query, out _, out string error))
        {
            return ApiResult.Error(StatusCodes.Status400BadRequest, error);
        }

        if (Rejection(request) is { } rejected)
        {
            return rejected;
        }

        CancellationToken aborted = request.Context.RequestAborted;
        GetAutopilotExplanationRequest explain = new();
        ServerReply reply = await request.Server.RequestAsync(explain, aborted).ConfigureAwait(false);
        PendingSkip? skip = reply is AutopilotExplanationReply
            ? (await request.Server.RequestAsync(new GetAgentRequest(), aborted).ConfigureAwait(false) as AgentReply)?.PendingSkip
            : null;
        return ToResponse<AutopilotExplanationReply>(
            explain,
            reply,
            found => ApiResult.Json(AutopilotExplanationBody.Encode(found, skip, request.IsPretty)),

            // Nomad has no such endpoint, so the message need not match Nomad's and can include the cause.
            failure => ErrorPrefix.ExplainsNoLeader(failure)
                ? ApiResult.Error(StatusCodes.Status500InternalServerError, failure.Text) : null);
    }

    /// <summary>
    /// <c>GET …/autopilot/state</c>, as in Consul: always returns 200. Always served by the leader; <c>stale</c> is ignored.
    /// </summary>
    private Task AutopilotStateAsync(HttpContext context) => api.ServeAsync(context, request => request.Method switch
    {
        "GET" => ReadAsync<AutopilotHealthReply>(
            request,
            _ => new GetAutopilotHealthRequest(),
            reply => ApiResult.Json(AutopilotStateBody.Encode(reply.State, request.IsPretty))),
        _ => Task.FromResult(NotFound),
    });

    private static Task<ApiResult> RemovePeerAsync(ApiRequest request)
    {
        string? id = request.Query.First("id");
        string? address = request.Query.First("address");
        if (id is null && address is null)
        {
            return BadRequest(
                "Must specify either ?id with the server's ID or ?address with IP:port of peer to remove");
        }

        if (id is not null && address is not null)
        {
            return BadRequest("Must specify only one of ?id or ?address");
        }

        return RemoveAsync(request, id, address);
    }

    private static Task<ApiResult> RemoveAsync(ApiRequest request, string? id, string? address) =>
        CallAsync(request, new RemoveServerRequest(id, address), (DoneReply _) => ApiResult.Empty(StatusCodes.Status200OK));

    private static Task<ApiResult> TransferAsync(ApiRequest request) =>
        TransferTarget.TryRead(request.Query, out TransferLeadershipRequest transfer, out string error)
            ? TransferAsync(request, transfer)
            : BadRequest(error);

    private static Task<ApiResult> TransferAsync(ApiRequest request, TransferLeadershipRequest transfer) => CallAsync(
        request,
        transfer,
        (TransferLeadershipReply reply) => ApiResult.Json(TransferLeadershipBody.Encode(reply, request.IsPretty)),

        // The only error to which Nomad assigns a status code. Such errors keep their message when they are forwarded.
        failure =>
            failure.Kind == ServerErrorKind.NotFound ? ApiResult.Error(StatusCodes.Status400BadRequest, failure.Text) : null);

    // Checks the body before cas, and both before it queries the cluster.
    private async Task<ApiResult> SetAutopilotConfigurationAsync(ApiRequest request)
    {
        (AutopilotConfig config, ApiResult? failure) = await bodies
            .ReadAsync(request.Context, DecodeConfiguration).ConfigureAwait(false);
        if (failure is { } invalid)
        {
            return invalid;
        }

        ulong? cas = null;
        if (request.Query.First("cas") is { } text)
        {
            if (!Strconv.TryParseUint64(text, out ulong index, out string error))
            {
                return ApiResult.Error(StatusCodes.Status400BadRequest, "Error parsing cas value: " + error);
            }

            cas = index;
        }

        SetAutopilotConfigRequest set = new(config, cas) { IsCasClientIndex = cas > 0 };
        return await CallAsync(request, set, (SetAutopilotConfigReply reply) =>
            Json(request, json => json.Bool(reply.Applied))).ConfigureAwait(false);
    }

    private static (AutopilotConfig Config, ApiResult? Failure) DecodeConfiguration(Body body)
    {
        if (body.Failure is not null)
        {
            return (AutopilotConfig.Default, body.Failure);
        }

        bool isDecoded = AutopilotConfigurationPayload.TryDecode(body.Bytes, out AutopilotConfig config, out string error);
        return (config, isDecoded ? null : body.DecodingFailed(error));
    }
}
