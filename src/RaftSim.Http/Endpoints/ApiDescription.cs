using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftSim.Http.Access;

namespace RaftSim.Http;

/// <summary><c>GET /v1/openapi.json</c>: returns the OpenAPI document, which is an embedded resource.</summary>
internal sealed class ApiDescription(ApiCalls calls)
{
    private const string FileName = "openapi.json";

    private readonly Lazy<byte[]> _text = new(static () =>
    {
        using Stream file = typeof(ApiDescription).Assembly.GetManifestResourceStream(FileName)!;
        using MemoryStream text = new();
        file.CopyTo(text);
        return text.ToArray();
    });

    /// <summary>Maps the routes and their required permissions.</summary>
    public void MapTo(RouteGroupBuilder group) =>
        group.Serve("/v1/openapi.json", ReadAsync, AccessRights.None);

    /// <summary>Handles a request.</summary>
    private Task ReadAsync(HttpContext context) => calls.ServeAsync(context, request => Task.FromResult(request.Method is "GET"
        ? Answer.Json(_text.Value)
        : ApiCalls.WrongMethod));
}
