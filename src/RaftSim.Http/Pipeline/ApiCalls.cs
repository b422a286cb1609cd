using System.Diagnostics;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using RaftSim.Http.Access;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>
/// The steps that all endpoints share: find the server, reject web pages of other origins, determine the sender's
/// rights, query the server, and reply.
/// </summary>
/// <param name="given">The server to query, or <see langword="null"/> to use the one from each request's services.</param>
/// <param name="pages">Rejects web pages of other origins.</param>
/// <param name="access">Determines the rights of a request's sender.</param>
internal sealed class ApiCalls(IOperator? given, PageGuard pages, AccessControl access)
{
    /// <summary>The reply to a method that a path does not support.</summary>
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
            // The caller has disconnected, so there is no one to reply to.
        }
    }

    /// <summary>Handles a request that every caller may send, without querying a server.</summary>
    public Task ServeFileAsync(HttpContext context, Func<HttpRequest, Answer> answer) =>
        (CheckPage(context, given ?? context.RequestServices.GetRequiredService<IOperator>()) ?? answer(context.Request))
            .WriteAsync(context);

    /// <summary>
    /// Creates a request with its sender's current rights. They can change during a long reply, because tokens expire.
    /// </summary>
    public async ValueTask<ApiRequest> RequestOfAsync(HttpContext context, IOperator server) =>
        new(context, server, await access.RightsOfAsync(
            context, server, ApiRequest.NeededBy(context), isChange: context.Request.Method is not "GET").ConfigureAwait(false));

    /// <summary>Determines the rights of a request's sender.</summary>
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

    /// <summary>Queries the server.</summary>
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

    /// <summary>Creates the reply to a caller from the reply of the server.</summary>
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
    /// Returns the reply to a request that must not reach a server, because it is for another region or its sender
    /// lacks the right. Returns <see langword="null"/> if the request may continue. There is only one region.
    /// </summary>
    public static Answer? Refusal(ApiRequest request) =>
        request.Query.NonEmpty("region") is { } region && !string.Equals(region, request.Server.Region, StringComparison.Ordinal)
            ? Answer.Error(StatusCodes.Status500InternalServerError, "No path to region")
            : request.Denial;

    /// <summary>Creates a reply with a JSON object, indented if the request asks for that.</summary>
    public static Answer Json(ApiRequest request, Action<NomadJson> write) =>
        Answer.Json(NomadJson.Reply(request.IsPretty, write));

    /// <summary>Creates the reply to an invalid request.</summary>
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
