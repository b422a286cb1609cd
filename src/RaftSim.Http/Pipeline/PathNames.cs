using Microsoft.AspNetCore.Http.Features;

namespace RaftSim.Http;

/// <summary>Reads the name at the end of a request's path, percent-decoded exactly once.</summary>
internal static class PathNames
{
    /// <summary>Returns the rest of the path after a prefix such as <c>/v1/acl/token/</c>.</summary>
    public static string NameAfter(this ApiRequest request, string prefix)
    {
        string path = request.Context.Request.Path.Value!;
        string name = path[(path.IndexOf(prefix, StringComparison.Ordinal) + prefix.Length)..];
        string withSlashes = WithSlashes(name);
        if (withSlashes.Length == name.Length
            || request.Context.Features.Get<IHttpRequestFeature>()?.RawTarget?.Split('?')[0] is not { Length: > 0 } target)
        {
            return withSlashes;
        }

        // ASP.NET decodes everything but the slash, so %2F in its path was either %2F or %252F. The raw target disambiguates,
        // unless the path has since been normalized or rewritten.
        int segmentCount = name.AsSpan().Count('/') + 1;
        string decoded = Uri.UnescapeDataString(string.Join('/', target.Split('/').TakeLast(segmentCount)));
        return string.Equals(WithSlashes(decoded), withSlashes, StringComparison.Ordinal) ? decoded : name;
    }

    private static string WithSlashes(string name) => name.Replace("%2F", "/", StringComparison.OrdinalIgnoreCase);
}
