using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace RaftSim.Http;

/// <summary>
/// Makes a route match only the exact path: ASP.NET ignores case and a trailing slash, but Nomad does not. This is a constraint
/// and not a check in the handler, so that the host application can still use the paths that do not match.
/// </summary>
internal sealed class ExactPath(string path, bool isPrefix) : IRouteConstraint
{
    /// <inheritdoc/>
    public bool Match(
        HttpContext? httpContext,
        IRouter? route,
        string routeKey,
        RouteValueDictionary values,
        RouteDirection routeDirection)
    {
        string actual = httpContext?.Request.Path.Value ?? "";

        // Does not compare from the start, because a route group may add a prefix.
        return isPrefix
            ? actual.Contains(path, StringComparison.Ordinal)
            : actual.EndsWith(path, StringComparison.Ordinal);
    }
}
