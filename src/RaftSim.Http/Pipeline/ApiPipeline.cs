using System.Diagnostics;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Http.Access;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>
/// The request pipeline shared by all endpoints: resolve the server, check the origin, resolve the client's permissions, call
/// the server, and respond.
/// </summary>
/// <param name="fixedServer">The server to query, or <see langword="null"/> to use the one from each request's services.</param>
/// <param name="origins">Rejects cross-origin browser requests.</param>
/// <param name="access">Determines a client's permissions.</param>
internal sealed class ApiPipeline(IOperator? fixedServer, OriginCheck origins, AccessControl access)
{
    /// <summary>The response to a method that a path does not support.</summary>
    public static ApiResult WrongMethod { get; } =
        ApiResult.Error(StatusCodes.Status405MethodNotAllowed, "Invalid method");

    /// <summary>Handles a request.</summary>
    public async Task ServeAsync(HttpContext context, Func<ApiRequest, Task<ApiResult>> response)
    {
        IOperator server = fixedServer ?? context.RequestServices.GetRequiredService<IOperator>();
        ApiResult? rejection = CheckOrigin(context, server);
        ApiResult result = rejection
            ?? await response(await RequestOfAsync(context, server).ConfigureAwait(false)).ConfigureAwait(false);
        if (rejection is null && result.Status == StatusCodes.Status403Forbidden)
        {
            access.LogDenial(context);
        }

        await result.WriteAsync(context).ConfigureAwait(false);
    }

    /// <summary>Handles a request that needs neither authorization nor a call to the server.</summary>
    public Task ServeFileAsync(HttpContext context, Func<HttpRequest, ApiResult> response)
    {
        IOperator server = fixedServer ?? context.RequestServices.GetRequiredService<IOperator>();
        ApiResult result = CheckOrigin(context, server) ?? response(context.Request);
        return result.WriteAsync(context);
    }

    /// <summary>
    /// Creates a request with the client's current permissions. They can change during a long response, because tokens expire.
    /// </summary>
    public async ValueTask<ApiRequest> RequestOfAsync(HttpContext context, IOperator server) =>
        new(context, server, await access.GetPermissionsAsync(
            context, server, ApiRequest.RequiredBy(context), isWrite: context.Request.Method is not "GET").ConfigureAwait(false));

    /// <summary>Determines a client's permissions.</summary>
    public AccessControl Access => access;

    /// <summary>Whether requests need a token.</summary>
    public bool RequiresToken => access.IsEnabled;

    /// <summary>Checks the parameters of a read, and queries the server.</summary>
    /// <typeparam name="TReply">The type of the server's reply if it succeeds.</typeparam>
    public static Task<ApiResult> ReadAsync<TReply>(
        ApiRequest request,
        Func<bool, ServerRequest> createRequest,
        Func<TReply, ApiResult> response,
        Func<ErrorReply, ApiResult?>? mapError = null)
        where TReply : ServerReply => ReadOptions.TryRead(request.Query, out bool isStale, out string error)
            ? CallAsync(request, createRequest(isStale), response, mapError)
            : BadRequest(error);

    /// <summary>Sends a request to the server and maps its reply to a response.</summary>
    /// <typeparam name="TReply">The type of the server's reply if it succeeds.</typeparam>
    public static async Task<ApiResult> CallAsync<TReply>(
        ApiRequest request,
        ServerRequest serverRequest,
        Func<TReply, ApiResult> response,
        Func<ErrorReply, ApiResult?>? mapError = null)
        where TReply : ServerReply
    {
        if (Rejection(request) is { } rejected)
        {
            return rejected;
        }

        ServerReply reply = await request.Server
            .RequestAsync(serverRequest, request.Context.RequestAborted).ConfigureAwait(false);
        return ToResponse(serverRequest, reply, response, mapError);
    }

    /// <summary>Maps the server's reply to an HTTP response.</summary>
    /// <typeparam name="TReply">The type of the server's reply if it succeeds.</typeparam>
    public static ApiResult ToResponse<TReply>(
        ServerRequest serverRequest, ServerReply reply, Func<TReply, ApiResult> response,
        Func<ErrorReply, ApiResult?>? mapError = null)
        where TReply : ServerReply => reply switch
        {
            TReply result => response(result),
            ErrorReply error => mapError?.Invoke(error)
                ?? ApiResult.Error(StatusCodes.Status500InternalServerError, ErrorText.Of(error)),
            _ => throw new UnreachableException($"{serverRequest.GetType().Name} was answered by {reply.GetType().Name}."),
        };

    /// <summary>
    /// Returns the error response if the request is for another region (there is only one) or the client lacks permission;
    /// otherwise <see langword="null"/>.
    /// </summary>
    public static ApiResult? Rejection(ApiRequest request) =>
        request.Query.NonEmpty("region") is { } region && !string.Equals(region, request.Server.Region, StringComparison.Ordinal)
            ? ApiResult.Error(StatusCodes.Status500InternalServerError, "No path to region")
            : request.Denial;

    /// <summary>Creates a response with a JSON object, indented if the request asks for that.</summary>
    public static ApiResult Json(ApiRequest request, Action<NomadJson> write) =>
        ApiResult.Json(NomadJson.Encode(request.IsPretty, write));

    /// <summary>Creates the response to an invalid request.</summary>
    public static Task<ApiResult> BadRequest(string message) =>
        Task.FromResult(ApiResult.Error(StatusCodes.Status400BadRequest, message));

    private ApiResult? CheckOrigin(HttpContext context, IOperator server)
    {
        ApiResult? response = origins.Check(context, server);
        if (response is { Status: StatusCodes.Status403Forbidden, Body: var text })
        {
            access.LogDenial(context, Encoding.UTF8.GetString(text.Span));
        }

        return response;
    }
}
