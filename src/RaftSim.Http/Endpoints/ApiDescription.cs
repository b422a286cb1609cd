using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using RaftSim.Http.Access;

namespace RaftSim.Http;

/// <summary><c>GET /v1/openapi.json</c>: returns the OpenAPI document, which is an embedded resource.</summary>
internal sealed class ApiDescription(ApiPipeline api)
{
    private const string FileName = "openapi.json";

    private readonly Lazy<byte[]> _document = new(static () =>
    {
        using Stream file = typeof(ApiDescription).Assembly.GetManifestResourceStream(FileName)!;
        using MemoryStream text = new();
        file.CopyTo(text);
        return text.ToArray();
    });

    /// <summary>Maps the routes and their required permissions.</summary>
    public void MapTo(RouteGroupBuilder group) =>
        group.Serve("/v1/openapi.json", ReadAsync, AclPermissions.None);

    /// <summary>Handles a request.</summary>
    private Task ReadAsync(HttpContext context) => api.ServeAsync(context, request => Task.FromResult(request.Method is "GET"
        ? ApiResult.Json(_document.Value)
        : ApiPipeline.WrongMethod));
}
