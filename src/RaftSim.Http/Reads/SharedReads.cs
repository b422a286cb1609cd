using RaftSim.Server;

namespace RaftSim.Http;

/// <summary>
/// Handles the reads of one path. Reads with equivalent parameters are coalesced by a <see cref="SharedRead"/>.
/// </summary>
/// <typeparam name="TReply">The type of the server's reply if it succeeds.</typeparam>
/// <param name="ask">Creates the request to the server. The argument is whether a stale read is allowed.</param>
/// <param name="answer">Creates the response. The second argument is whether its JSON is indented.</param>
internal sealed class SharedReads<TReply>(Func<bool, ServerRequest> ask, Func<TReply, bool, Answer> answer)
    where TReply : ServerReply
{
    private readonly SharedRead _plain = Create(ask(false), answer, isPretty: false);
    private readonly SharedRead _pretty = Create(ask(false), answer, isPretty: true);
    private readonly SharedRead _stalePlain = Create(ask(true), answer, isPretty: false);
    private readonly SharedRead _stalePretty = Create(ask(true), answer, isPretty: true);

    /// <summary>Validates the parameters, checks the client's permissions, and queries the server.</summary>
    public Task<Answer> ReadAsync(ApiRequest request)
    {
        if (!ReadOptions.TryRead(request.Query, out bool isStale, out string error))
        {
            return ApiCalls.BadRequest(error);
        }

        if (ApiCalls.Refusal(request) is { } refusal)
        {
            return Task.FromResult(refusal);
        }

        SharedRead read = (isStale, request.IsPretty) switch
        {
            (false, false) => _plain,
            (false, true) => _pretty,
            (true, false) => _stalePlain,
            (true, true) => _stalePretty,
        };
        return read.ReadAsync(request.Server, request.Context.RequestAborted);
    }

    private static SharedRead Create(ServerRequest question, Func<TReply, bool, Answer> answer, bool isPretty) => new(
        question,
        reply => ApiCalls.AnswerTo<TReply>(question, reply, result => answer(result, isPretty)),
        TimeProvider.System);
}
