using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftSim.Http.Access;
using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>Serves <c>GET /v1/operator/safe-to-stop</c>: gathers what the <see cref="StopRule"/> needs.</summary>
internal sealed class SafeToStopApi(ApiPipeline api)
{
    /// <summary>Maps the route and its required permission.</summary>
    public void MapTo(RouteGroupBuilder group) =>
        group.Serve("/v1/operator/safe-to-stop", context => api.ServeAsync(context, ServeAsync), AclPermissions.OperatorRead);

    private static async Task<ApiResult> ServeAsync(ApiRequest request)
    {
        if ((request.Method is "GET" ? ApiPipeline.Rejection(request) : ApiPipeline.WrongMethod) is { } rejection)
        {
            return rejection;
        }

        string[] names = [.. request.Query.All("server").SelectMany(static list => list.Split(','))];
        if (names.Length == 0)
        {
            return ApiResult.Error(
                StatusCodes.Status400BadRequest, "Must specify ?server with the name, ID or Raft address of each server to stop");
        }

        ServerReply reply = await SendAsync(request, new GetRaftConfigurationRequest(Stale: false)).ConfigureAwait(false);
        if (reply is not RaftConfigurationReply raft)
        {
            return Failure(reply);
        }

        ServerSelector[] selected = Array.ConvertAll(names, name => Select(name, raft, request.Server.Region));
        if (Array.Find(selected, static selector => selector.Server is null) is { } invalid)
        {
            return ApiResult.Error(StatusCodes.Status400BadRequest, invalid.Error);
        }

        ServerId[] stopping = Array.ConvertAll(selected, static selector => new ServerId(selector.Server!.Id));
        return await DecideAsync(request, raft, stopping).ConfigureAwait(false);
    }

    // A server that autopilot has pruned may be named, too.
    private static ServerSelector Select(string name, RaftConfigurationReply raft, string region)
    {
        ServerSelector member = new(name, PeerResolver.LabelsOf(raft.Servers, region));
        return member.IsUnknown
            ? new(name, PeerResolver.LabelsOf([.. raft.Servers, .. raft.Absent], region), toRemove: true)
            : member;
    }

    private static async Task<ApiResult> DecideAsync(ApiRequest request, RaftConfigurationReply before, ServerId[] stopping)
    {
        ProbeTargets others = new([.. before.Servers.Select(static server => server.Id).Except(stopping)], before.Commit);
        ServerReply probed = await SendAsync(request, new GetAgentRequest { Probe = others }).ConfigureAwait(false);
        ServerReply[] replies = await Task.WhenAll(
            SendAsync(request, new GetRaftConfigurationRequest(Stale: false)),
            SendAsync(request, new GetAutopilotHealthRequest()),
            SendAsync(request, new GetAutopilotConfigRequest(Stale: false))).ConfigureAwait(false);
        if (probed is not AgentReply agent
            || replies is not [RaftConfigurationReply raft, AutopilotHealthReply health, AutopilotConfigReply settings])
        {
            return Failure([probed, .. replies]);
        }

        StopVerdict verdict = raft.Index == before.Index
            ? new StopRule(raft, health.State, settings.Config, agent).Decide(stopping)
            : StopRule.Reconfiguring;
        return ToResponse(request, verdict);
    }

    private static Task<ServerReply> SendAsync(ApiRequest request, ServerRequest serverRequest) =>
        request.Server.RequestAsync(serverRequest, request.Context.RequestAborted);

    // An error instead of a verdict, because another server may reach the leader.
    private static ApiResult Failure(params ServerReply[] replies) =>
        ApiResult.Error(StatusCodes.Status500InternalServerError, ErrorText.Of(replies.OfType<ErrorReply>().First()));

    private static ApiResult ToResponse(ApiRequest request, StopVerdict verdict) => ApiResult.Json(
        NomadJson.Encode(request.IsPretty, json =>
        {
            json.BeginObject();
            json.Text("Reason", verdict.Reason);
            json.Bool("SafeToStop", verdict.IsSafe);
            json.EndObject();
        }),
        verdict.IsSafe ? StatusCodes.Status200OK : StatusCodes.Status429TooManyRequests);
}
