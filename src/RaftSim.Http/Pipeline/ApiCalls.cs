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
/// <param name="given">The server to query, or <see langword="null"/> to use the one from each request's services.</param>
/// <param name="pages">Rejects cross-origin browser requests.</param>
/// <param name="access">Determines a client's permissions.</param>
internal sealed class ApiCalls(IOperator? given, PageGuard pages, AccessControl access)
{
    /// <summary>The response to a method that a path does not support.</summary>
    public static Answer WrongMethod { get; } =
        Answer.Error(StatusCodes.Status405MethodNotAllowed, "Invalid method");

    /// <summary>Handles a request.</summary>
    public async Task ServeAsync(HttpContext context, Func<ApiRequest, Task<Answer>> answer)
    {
        try
        {
            IOperator server = given ?? context.RequestServices.GetRequiredService<IOperator>();
            Answer? rejection = CheckPage(context, server);
            Answer result = rejection
                ?? await answer(await RequestOfAsync(context, server).ConfigureAwait(false)).ConfigureAwait(false);
            if (rejection is null && result.Status == StatusCodes.Status403Forbidden)
            {
                access.LogDenial(context);
            }

            await result.WriteAsync(context).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
        {
            // The client has disconnected, so no response is needed.
        }
    }

    /// <summary>Handles a request that needs neither authorization nor a call to the server.</summary>
    public Task ServeFileAsync(HttpContext context, Func<HttpRequest, Answer> answer) =>
        (CheckPage(context, given ?? context.RequestServices.GetRequiredService<IOperator>()) ?? answer(context.Request))
            .WriteAsync(context);

    /// <summary>
    /// Creates a request with the client's current permissions. They can change during a long response, because tokens expire.
    /// </summary>
    public async ValueTask<ApiRequest> RequestOfAsync(HttpContext context, IOperator server) =>
        new(context, server, await access.RightsOfAsync(
            context, server, ApiRequest.NeededBy(context), isChange: context.Request.Method is not "GET").ConfigureAwait(false));

    /// <summary>Determines a client's permissions.</summary>
    public AccessControl Access => access;

    /// <summary>Whether requests need a token.</summary>
    public bool NeedTokens => access.IsEnabled;

    /// <summary>Checks the parameters of a read, and queries the server.</summary>
    /// <typeparam name="TReply">The type of the server's reply if it succeeds.</typeparam>
    public static Task<Answer> ReadAsync<TReply>(
        ApiRequest request,
        Func<bool, ServerRequest> ask,
        Func<TReply, Answer> answer,
        Func<ErrorReply, Answer?>? answerOf = null)
        where TReply : ServerReply => ReadOptions.TryRead(request.Query, out bool isStale, out string error)
            ? AskAsync(request, ask(isStale), answer, answerOf)
            : BadRequest(error);

    /// <summary>Sends a request to the server and maps its reply to a response.</summary>
    /// <typeparam name="TReply">The type of the server's reply if it succeeds.</typeparam>
    public static async Task<Answer> AskAsync<TReply>(
        ApiRequest request,
        ServerRequest question,
        Func<TReply, Answer> answer,
        Func<ErrorReply, Answer?>? answerOf = null)
        where TReply : ServerReply
    {
        if (Refusal(request) is { } refusal)
        {
            return refusal;
        }

        ServerReply reply = await request.Server
            .RequestAsync(question, request.Context.RequestAborted).ConfigureAwait(false);
        return AnswerTo(question, reply, answer, answerOf);
    }

    /// <summary>Maps the server's reply to an HTTP response.</summary>
    /// <typeparam name="TReply">The type of the server's reply if it succeeds.</typeparam>
    public static Answer AnswerTo<TReply>(
        ServerRequest question, ServerReply reply, Func<TReply, Answer> answer, Func<ErrorReply, Answer?>? answerOf = null)
        where TReply : ServerReply => reply switch
        {
            TReply result => answer(result),
            ErrorReply error => answerOf?.Invoke(error)
                ?? Answer.Error(StatusCodes.Status500InternalServerError, ErrorText.Of(error)),
            _ => throw new UnreachableException($"{question.GetType().Name} was answered by {reply.GetType().Name}."),
        };

    /// <summary>
    /// Returns the error response if the request is for another region (there is only one) or the client lacks permission;
    /// otherwise <see langword="null"/>.
    /// </summary>
    public static Answer? Refusal(ApiRequest request) =>
        request.Query.NonEmpty("region") is { } region && !string.Equals(region, request.Server.Region, StringComparison.Ordinal)
            ? Answer.Error(StatusCodes.Status500InternalServerError, "No path to region")
            : request.Denial;

    /// <summary>Creates a response with a JSON object, indented if the request asks for that.</summary>
    public static Answer Json(ApiRequest request, Action<NomadJson> write) =>
        Answer.Json(NomadJson.Reply(request.IsPretty, write));

    /// <summary>Creates the response to an invalid request.</summary>
    public static Task<Answer> BadRequest(string message) =>
        Task.FromResult(Answer.Error(StatusCodes.Status400BadRequest, message));

    private Answer? CheckPage(HttpContext context, IOperator server)
    {
        Answer? answer = pages.Check(context, server);
        if (answer is { Status: StatusCodes.Status403Forbidden, Body: var text })
        {
            access.LogDenial(context, Encoding.UTF8.GetString(text.Span));
        }

        return answer;
    }
}
