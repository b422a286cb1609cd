using Microsoft.AspNetCore.Http;
using RaftSim.Server;

namespace RaftSim.Http.Access;

/// <summary>The result of a token or policy lookup.</summary>
/// <param name="Index">The index of its last change; <see langword="null"/> if the client must not see it.</param>
/// <param name="Answer">Creates the response.</param>
internal readonly record struct Found(LogIndex? Index, Func<Answer> Answer);

/// <summary>Request handling shared by the endpoints under <c>/v1/acl/</c>. Source: Nomad HTTP API, "Blocking Queries".</summary>
/// <param name="calls">The shared request pipeline.</param>
/// <param name="bodies">Reads request bodies.</param>
/// <param name="time">The clock.</param>
internal sealed class AccessCalls(ApiCalls calls, BodyReader bodies, TimeProvider time)
{
    // A server that has lost its leader sees no changes, so a blocking query periodically rechecks with the leader.
    private static readonly TimeSpan _confirmEvery = TimeSpan.FromSeconds(2);

    /// <summary>The result of a read that the client has no permission for.</summary>
    public static Found Denied => new(null, static () => Answer.Error(StatusCodes.Status403Forbidden, "Permission denied"));

    /// <summary>The empty response to a successful write.</summary>
    public static Answer Done => Answer.Empty(StatusCodes.Status200OK);

    /// <summary>The current time.</summary>
    public DateTimeOffset Now => time.GetUtcNow();

    /// <summary>Creates the response to an invalid request.</summary>
    public static Answer Bad(string text) => Answer.Error(StatusCodes.Status400BadRequest, text);

    /// <summary>Writes records and creates the response from the index of the log entry.</summary>
    /// <param name="request">The request.</param>
    /// <param name="writes">The writes; the first is the one that the client requested.</param>
    /// <param name="answer">Creates the response on success.</param>
    /// <param name="conflict">The response if they were not applied; <see langword="null"/> for the default.</param>
    public static Task<Answer> WriteAsync(
        ApiRequest request, IReadOnlyList<RecordWrite> writes, Func<LogIndex, Answer> answer, Answer? conflict = null)
    {
        WriteRecordsRequest write = new(writes);
        if (write.SizeProblem() is { } problem)
        {
            return Task.FromResult(Answer.Error(StatusCodes.Status413PayloadTooLarge, $"not written: {problem}"));
        }

        string full = $"all tokens and policies together would take more than {Limits.RecordBytesMax} bytes";
        return ApiCalls.AskAsync(request, write, (WriteRecordsReply reply) =>
        {
            if (!reply.Applied)
            {
                return conflict ?? (writes[0].Cas > 0
                    ? Answer.Error(StatusCodes.Status409Conflict, $"not written: it was changed concurrently, or {full}")
                    : Answer.Error(StatusCodes.Status413PayloadTooLarge, $"not written: {full}"));
            }

            BlockingRead.SetIndex(request, reply.Index + reply.IndexShift);
            return answer(reply.Index + reply.IndexShift);
        });
    }

    /// <summary>Handles a request. A <see cref="FormatException"/> of the handler becomes status 400.</summary>
    /// <param name="context">The request.</param>
    /// <param name="methods">The methods of the path, separated by spaces.</param>
    /// <param name="answer">The handler.</param>
    /// <param name="isAlwaysOn">Whether the path is also served while ACLs are disabled.</param>
    public Task ServeAsync(HttpContext context, string methods, Func<ApiRequest, Task<Answer>> answer, bool isAlwaysOn = false) =>
        calls.ServeAsync(context, async request =>
        {
            try
            {
                return Objection(request, methods, isAlwaysOn) ?? await answer(request).ConfigureAwait(false);
            }
            catch (FormatException e)
            {
                return Bad(e.Message);
            }
        });

    /// <summary>Reads the JSON value of a body, and passes the result to a handler.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    public async Task<Answer> WithBodyAsync<T>(
        ApiRequest request, Func<ReadOnlyMemory<byte>, T> read, Func<T, Task<Answer>> answer, string errorPrefix = "")
    {
        (T? value, Answer? failure) = await bodies.ReadAsync<(T?, Answer?)>(request.Context, body =>
            body.FindJson(out ReadOnlyMemory<byte> json, errorPrefix) is { } wrong ? (default, wrong) : (read(json), null))
            .ConfigureAwait(false);
        return failure ?? await answer(value!).ConfigureAwait(false);
    }

    /// <summary>Passes the ACL state to a handler: the leader's, unless a stale read is allowed.</summary>
    public async Task<Answer> WithKnownAsync(ApiRequest request, bool isStale, Func<KnownAccess, Task<Answer>> answer)
    {
        AccessCopy copy = calls.Access.CopyOf(request.Server);
        return await copy.UpdateAsync(isStale, request.Context.RequestAborted).ConfigureAwait(false) is { } error
            ? Answer.Error(StatusCodes.Status500InternalServerError, ErrorText.Of(error))
            : await answer(copy.Latest.Known).ConfigureAwait(false);
    }

    /// <summary>
    /// Serves a read. With <c>index</c>, it is a blocking query that waits until the result has a higher index. Permissions are
    /// rechecked after each change, because the token may expire or be revoked in the meantime.
    /// </summary>
    public async Task<Answer> ReadAsync(ApiRequest request, Func<KnownAccess, Caller, Found> find)
    {
        if (!ReadOptions.TryRead(request.Query, out bool isStale, out string error))
        {
            return Bad(error);
        }

        if (ApiCalls.Refusal(request) is { } refusal)
        {
            return refusal;
        }

        HttpContext context = request.Context;
        (ulong after, TimeSpan wait) = BlockingRead.WaitOf(request.Query);
        long start = time.GetTimestamp();
        using CancellationTokenSource ended = BlockingRead.EndOf(context);
        AccessCopy copy = calls.Access.CopyOf(request.Server);
        while (true)
        {
            if (await copy.UpdateAsync(isStale, context.RequestAborted).ConfigureAwait(false) is { } failure)
            {
                return Answer.Error(StatusCodes.Status500InternalServerError, ErrorText.Of(failure));
            }

            RecordCopy<KnownAccess> latest = copy.Latest;
            Caller caller = calls.Access.Identify(context, latest.Known);
            Found found = caller.Has(ApiRequest.NeededBy(context)) ? find(latest.Known, caller) : Denied;
            if (found.Index is not { } index)
            {
                return found.Answer();
            }

            TimeSpan left = wait - time.GetElapsedTime(start);
            if (after == 0 || index.Value > after || left <= TimeSpan.Zero || ended.IsCancellationRequested)
            {
                BlockingRead.SetIndex(request, index);
                await BlockingRead.SetLeaderAsync(request, isStale).ConfigureAwait(false);
                return found.Answer();
            }

            if (ConnectionPlaces.RefusalToWait(context, caller) is { } full)
            {
                return full;
            }

            await copy.WhenChangedAsync(latest.Index, left < _confirmEvery ? left : _confirmEvery, ended.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    // As in Nomad, a read validates its parameters before checking permissions. No body is read without permission.
    private Answer? Objection(ApiRequest request, string methods, bool isAlwaysOn) => request.Method switch
    {
        var method when !methods.Split(' ').Contains(method, StringComparer.Ordinal) => ApiCalls.WrongMethod,
        _ when !calls.NeedTokens && !isAlwaysOn => Bad("ACL support disabled"),
        "GET" => null,
        _ => ApiCalls.Refusal(request),
    };
}
