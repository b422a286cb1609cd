using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Http.Access;

namespace RaftSim.Http.Ui;

/// <summary>Gives the web UI the location of the variables API and its token's permissions on variables.</summary>
internal sealed class PageVariables(ApiCalls calls)
{
    /// <summary>The prefix under which a lab also serves variables, through any running server.</summary>
    public const string LabPrefix = "/ui/lab";

    /// <summary>
    /// Returns the root of the variables API, relative to the web UI; empty if the UI's route group does not map it.
    /// </summary>
    /// <param name="context">A request for a path directly below <c>/ui/</c>.</param>
    public static string RootOf(HttpContext context)
    {
        string own = PatternOf(context.GetEndpoint());
        string group = own[..Math.Max(0, own.LastIndexOf("/ui/", StringComparison.Ordinal))];
        if (IsBelow(LabPrefix))
        {
            return "lab/v1/";
        }

        return IsBelow("") ? "../v1/" : "";

        bool IsBelow(string prefix) => context.RequestServices.GetService<EndpointDataSource>()?.Endpoints.Any(endpoint =>
            endpoint.DisplayName is "/v1/vars"
            && PatternOf(endpoint).StartsWith($"{group}{prefix}/v1/", StringComparison.Ordinal)) == true;

        static string PatternOf(Endpoint? endpoint) => (endpoint as RouteEndpoint)?.RoutePattern.RawText ?? "";
    }

    /// <summary><c>GET /ui/rights?path=PATH</c>.</summary>
    public Task RightsAsync(HttpContext context) => calls.ServeAsync(context, async request =>
    {
        if ((request.Method is "GET" ? request.Denial : ApiCalls.WrongMethod) is { } refusal)
        {
            return refusal;
        }

        Caller caller = await calls.Access.CallerOfAsync(context, request.Server, null, isChange: false).ConfigureAwait(false);
        RightsView rights = new(
            MayCreate: caller.Has(AccessRights.Management) || caller.Paths.Any(static rule => rule.AllowsWriting),
            May(PathCapabilities.Read),
            May(PathCapabilities.Write),
            May(PathCapabilities.Destroy));
        return Answer.Json(JsonSerializer.SerializeToUtf8Bytes(rights, PageJson.Default.RightsView));

        bool May(PathCapabilities needed) => new ApiCaller(caller).May(needed, "default", request.Query.First("path") ?? "");
    });
}
