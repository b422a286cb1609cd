using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace RaftSim.Http.Ui;

/// <summary>Gives the web UI the location of the variables API and its token's permissions on variables.</summary>
internal sealed class UiVariables(ApiPipeline api)
{
    /// <summary>The prefix under which the control API also serves variables, through any running server.</summary>
    public const string ControlPrefix = "/ui/lab";

    /// <summary>
    /// Returns the root of the variables API, relative to the web UI; empty if the UI's route group does not map it.
    /// </summary>
    /// <param name="context">A request for a path directly below <c>/ui/</c>.</param>
    public static string RootOf(HttpContext context)
    {
        string pattern = PatternOf(context.GetEndpoint());
        string group = pattern[..Math.Max(0, pattern.LastIndexOf("/ui/", StringComparison.Ordinal))];
        EndpointDataSource? routes = context.RequestServices.GetService<EndpointDataSource>();
        IEnumerable<Endpoint> lists = routes?.Endpoints.Where(static endpoint => endpoint.DisplayName is "/v1/vars") ?? [];
        if (IsMappedUnder(ControlPrefix))
        {
            return "lab/v1/";
        }

        return IsMappedUnder("") ? "../v1/" : "";

        bool IsMappedUnder(string prefix) =>
            lists.Any(endpoint => PatternOf(endpoint).StartsWith($"{group}{prefix}/v1/", StringComparison.Ordinal));

        static string PatternOf(Endpoint? endpoint) => (endpoint as RouteEndpoint)?.RoutePattern.RawText ?? "";
    }

    /// <summary><c>GET /ui/rights?path=PATH</c>.</summary>
    public Task PermissionsAsync(HttpContext context) => api.ServeAsync(context, async request =>
    {
        ApiResult? rejection = request.Method is "GET" ? request.Denial : ApiPipeline.WrongMethod;
        if (rejection is not null)
        {
            return rejection.Value;
        }

        ApiCaller caller =
            new(await api.Access.IdentifyAsync(context, request.Server, null, isWrite: false).ConfigureAwait(false));
        PermissionsView permissions = new(
            MayCreate: caller.RulesFor(PathCapabilities.Write, "default").Any(static rule => rule.IsAllowed),
            IsAllowed(PathCapabilities.Read),
            IsAllowed(PathCapabilities.Write),
            IsAllowed(PathCapabilities.Destroy));
        return ApiResult.Json(JsonSerializer.SerializeToUtf8Bytes(permissions, UiJsonContext.Default.PermissionsView));

        bool IsAllowed(PathCapabilities needed) => caller.May(needed, "default", request.Query.First("path") ?? "");
    });
}
