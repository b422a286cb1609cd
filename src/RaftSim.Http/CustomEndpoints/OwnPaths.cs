using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftSim.Http.Access;

namespace RaftSim.Http;

/// <summary>Serves the custom endpoints that an application adds beside the operator API.</summary>
/// <param name="calls">The shared request pipeline.</param>
/// <param name="bodies">Reads request bodies.</param>
internal sealed class OwnPaths(ApiCalls calls, BodyReader bodies)
{
    private readonly LongReplies _longReplies = new();

    /// <summary>Maps a path. It declares no permissions, because the handler does its own authorization.</summary>
    public void MapTo(RouteGroupBuilder group, string path, Func<ApiCall, Task<IResult>> handler)
    {
        group.Serve(path, ServeAsync, AccessRights.None);

        Task ServeAsync(HttpContext context) => calls.ServeAsync(context, RespondAsync);

        Task<Answer> RespondAsync(ApiRequest request) => AnswerAsync(request, path, handler);
    }

    private async Task<Answer> AnswerAsync(ApiRequest request, string path, Func<ApiCall, Task<IResult>> handler)
    {
        HttpRequest http = request.Context.Request;
        string name = path.EndsWith('/') ? request.NameAfter(path) : "";
        if (http.Path.Value!.Contains("//", StringComparison.Ordinal))
        {
            // As in Go's web server, a name never has an empty segment. It is encoded again, because it will be decoded again.
            PathString route = new(http.Path.Value[..(http.Path.Value.IndexOf(path, StringComparison.Ordinal) + path.Length)]);
            IEnumerable<string> segments = (http.PathBase + route).ToUriComponent().Split('/')
                .Concat(name.Split('/').Select(Uri.EscapeDataString)).Where(static segment => segment.Length > 0);
            return Answer.Redirect(
                $"/{string.Join('/', segments)}{(http.Path.Value.EndsWith('/') ? "/" : "")}{http.QueryString}");
        }

        try
        {
            return Answer.Of(await handler(new(request, name, calls.Access, bodies, _longReplies)).ConfigureAwait(false));
        }
        catch (BadHttpRequestException e)
        {
            return Answer.Error(e.StatusCode, e.Message);
        }
        catch (FormatException e)
        {
            return Answer.Error(StatusCodes.Status400BadRequest, e.Message);
        }
    }
}
