using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftSim.Http.Access;
using RaftSim.Runtime;

namespace RaftSim.Http;

/// <summary>Serves the custom endpoints that an application adds beside the operator API.</summary>
/// <param name="api">The shared request pipeline.</param>
/// <param name="bodies">Reads request bodies.</param>
internal sealed class CustomEndpointHandler(ApiPipeline api, BodyReader bodies)
{
    private readonly ConditionalWeakTable<IOperator, SharedWatch> _watches = [];
    private readonly ConditionalWeakTable<IOperator, SharedWatch> _staleWatches = [];

    /// <summary>Identifies clients.</summary>
    public AccessControl Access => api.Access;

    /// <summary>Reads request bodies.</summary>
    public BodyReader Bodies => bodies;

    /// <summary>Sends long arrays.</summary>
    public JsonArrayStreamer Streamer { get; } = new();

    /// <summary>Returns the watch that the blocking queries on a server share.</summary>
    public SharedWatch WatchOf(IOperator server, bool isStale) =>
        (isStale ? _staleWatches : _watches).GetOrAdd(server, static (server, isStale) => new(server, isStale), isStale);

    /// <summary>Maps a path. It declares no permissions, because the handler does its own authorization.</summary>
    public void MapTo(RouteGroupBuilder group, string path, Func<ApiCall, Task<IResult>> handler)
    {
        group.Serve(path, ServeAsync, AclPermissions.None);

        Task ServeAsync(HttpContext context) => api.ServeAsync(context, RespondAsync);

        Task<ApiResult> RespondAsync(ApiRequest request) => HandleAsync(request, path, handler);
    }

    private async Task<ApiResult> HandleAsync(ApiRequest request, string path, Func<ApiCall, Task<IResult>> handler)
    {
        HttpRequest http = request.Context.Request;
        string name = path.EndsWith('/') ? request.NameAfter(path) : "";
        if (http.Path.Value!.Contains("//", StringComparison.Ordinal))
        {
            // As in Go's web server, a name never has an empty segment. It is encoded again, because it will be decoded again.
            int routeEnd = http.Path.Value.IndexOf(path, StringComparison.Ordinal) + path.Length;
            PathString route = new(http.Path.Value[..routeEnd]);
            IEnumerable<string> segments = (http.PathBase + route).ToUriComponent().Split('/')
                .Concat(name.Split('/').Select(Uri.EscapeDataString)).Where(static segment => segment.Length > 0);
            string trailingSlash = http.Path.Value.EndsWith('/') ? "/" : "";
            return ApiResult.Redirect($"/{string.Join('/', segments)}{trailingSlash}{http.QueryString}");
        }

        try
        {
            return ApiResult.Of(await handler(new(request, name, this)).ConfigureAwait(false));
        }
        catch (BadHttpRequestException e)
        {
            return ApiResult.Error(e.StatusCode, e.Message);
        }
        catch (FormatException e)
        {
            return ApiResult.Error(StatusCodes.Status400BadRequest, e.Message);
        }
    }
}
