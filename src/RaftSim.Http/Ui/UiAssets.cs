using Microsoft.AspNetCore.Http;

namespace RaftSim.Http.Ui;

/// <summary>
/// Serves the web UI's static files, which are embedded in this assembly. They contain no cluster data, so they need no
/// authentication.
/// </summary>
internal sealed class UiAssets(ApiPipeline api)
{
    // Guards against XSS, for example through a server name: only these files may run, and no other origin is contacted.
    private const string ContentSecurityPolicy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
        + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

    private const string BasePath = "/ui";

    private static readonly Dictionary<string, string> _contentTypes = new(StringComparer.Ordinal)
    {
        [".html"] = "text/html; charset=utf-8",
        [".css"] = "text/css; charset=utf-8",
        [".js"] = "text/javascript; charset=utf-8",
        [".svg"] = "image/svg+xml",
    };

    private readonly Lazy<Dictionary<string, byte[]>> _files = new(ReadAll);

    /// <summary>Serves a file; <c>/ui</c> redirects to <c>/ui/</c>.</summary>
    public Task FileAsync(HttpContext context) => api.ServeFileAsync(context, request =>
    {
        if (request.Method is not "GET")
        {
            return ApiPipeline.WrongMethod;
        }

        string path = request.Path.Value!;
        string name = path[(path.LastIndexOf(BasePath, StringComparison.Ordinal) + BasePath.Length)..];
        if (name.Length == 0)
        {
            // Relative, because a reverse proxy may serve the UI under a prefix that it strips.
            return ApiResult.Redirect($"ui/{request.QueryString}");
        }

        name = name is "/" ? "index.html" : name[1..];
        if (!_files.Value.TryGetValue(name, out byte[]? content))
        {
            return ApiResult.Empty(StatusCodes.Status404NotFound);
        }

        IHeaderDictionary headers = context.Response.Headers;
        headers.ContentSecurityPolicy = ContentSecurityPolicy;
        headers.XContentTypeOptions = "nosniff";
        headers["Referrer-Policy"] = "same-origin";

        // Forces revalidation, so that browsers never mix files of different versions.
        headers.CacheControl = "no-cache";
        return new ApiResult(StatusCodes.Status200OK, _contentTypes[Path.GetExtension(name)], content);
    });

    private static Dictionary<string, byte[]> ReadAll()
    {
        const string Prefix = "ui/";
        System.Reflection.Assembly assembly = typeof(UiAssets).Assembly;
        Dictionary<string, byte[]> files = new(StringComparer.Ordinal);
        foreach (string name in assembly.GetManifestResourceNames().Where(IsAsset))
        {
            using Stream file = assembly.GetManifestResourceStream(name)!;
            using MemoryStream content = new();
            file.CopyTo(content);
            files.Add(name[Prefix.Length..], content.ToArray());
        }

        return files;

        static bool IsAsset(string name) => name.StartsWith(Prefix, StringComparison.Ordinal);
    }
}
