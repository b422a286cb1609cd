using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftSim.Http.Access;
using RaftSim.Http.Bodies;

namespace RaftSim.Http;

/// <summary>
/// <c>GET /v1/metrics</c>: returns metrics as JSON in Nomad's format, or as Prometheus text.
/// </summary>
internal sealed class MetricsApi(ApiPipeline api, OperatorApiOptions options)
{
    // Collecting starts now, so that the first scrape has everything that happens before it.
    private readonly MeterCollector? _instruments = options.ServesPrometheus ? MeterCollector.OfServers() : null;

    /// <summary>Maps the routes and their required permissions.</summary>
    public void MapTo(RouteGroupBuilder group) =>
        group.Serve("/v1/metrics", MetricsAsync, AclPermissions.None);

    /// <summary>Handles a request.</summary>
    private Task MetricsAsync(HttpContext context) => api.ServeAsync(context, request => request.Method is "GET"
        ? RespondAsync(request)
        : Task.FromResult(ApiPipeline.WrongMethod));

    private async Task<ApiResult> RespondAsync(ApiRequest request)
    {
        if (request.Query.First("format") is not "prometheus")
        {
            return ApiResult.Json(
                MetricsBody.Encode(await MetricsSnapshot.CollectAsync(request).ConfigureAwait(false), request.IsPretty));
        }

        return _instruments is null
            ? ApiResult.Error(StatusCodes.Status415UnsupportedMediaType, "Prometheus is not enabled")
            : PrometheusText.Of(await MetricsSnapshot.CollectAsync(request).ConfigureAwait(false), _instruments);
    }
}
