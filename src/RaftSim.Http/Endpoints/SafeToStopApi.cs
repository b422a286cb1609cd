using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftSim.Http.Access;
using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>Serves <c>GET /v1/operator/safe-to-stop</c>.</summary>
internal sealed class SafeToStopApi(ApiPipeline api)
{
    /// <summary>Maps the route and its required permission.</summary>
    public void MapTo(RouteGroupBuilder group) =>
        group.Serve("/v1/operator/safe-to-stop", context => api.ServeAsync(context, ServeAsync), AclPermissions.OperatorRead);

    private static async Task<ApiResult> ServeAsync(ApiRequest request)
    {
        ApiResult? rejection = request.Method is "GET" ? ApiPipeline.Rejection(request) : ApiPipeline.WrongMethod;
        if (rejection is not null)
        {
            return rejection.Value;
        }

        string[] names = [.. request.Query.All("server").SelectMany(static list => list.Split(','))];
        if (names.Length == 0)
        {
            return ApiResult.Error(
                StatusCodes.Status400BadRequest, "Must specify ?server with the name, ID or Raft address of each server to stop");
        }

        StopCheckRequests requests =
            new(sent => request.Server.RequestAsync(sent, request.Context.RequestAborted), request.Server.Region);
        return await requests.SendAsync(names, request.Query.IsEnabled("reserve")).ConfigureAwait(false) switch
        {
            AgentReply { StopVerdict: { } verdict } => ToResponse(request, verdict),
            ErrorReply { Kind: ServerErrorKind.Refused } error => ApiResult.Error(StatusCodes.Status400BadRequest, error.Text),
            ErrorReply error => ApiResult.Error(StatusCodes.Status500InternalServerError, ErrorText.Of(error)),
            _ => ToResponse(request, StopVerdict.NotYet("this server cannot check the others")),
        };
    }

    private static ApiResult ToResponse(ApiRequest request, StopVerdict verdict) => ApiResult.Json(
        NomadJson.Encode(request.IsPretty, json =>
        {
            json.BeginObject();
            json.Text("Reason", verdict.Reason);
            json.Bool("SafeToStop", verdict.IsSafe);
            json.Text("Verdict", verdict.Kind.ToString());
            json.EndObject();
        }),
        verdict.AllowsStop ? StatusCodes.Status200OK : StatusCodes.Status429TooManyRequests);
}
