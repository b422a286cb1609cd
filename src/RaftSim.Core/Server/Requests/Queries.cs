namespace RaftSim.Server;

/// <summary>Passes queries to the user's state machine, and its results to the clients.</summary>
internal sealed class Queries(Identities identities, Callers callers, Applier applier)
{
    // Leaves room for the message overhead. An oversized message is not sent, and the query would be retried.
    private const int ForwardedAnswerMax = Limits.MessageBytesMax - (64 << 10);

    private readonly Lookup<ulong, PendingRequest> _queries = new();

    /// <summary>
    /// Queues the query after everything that was passed to the state machine so far, so that it finds all of that applied.
    /// </summary>
    public void Begin(PendingRequest pending, QueryRequest question)
    {
        if (_queries.Count >= Limits.PendingRequestsMax)
        {
            // Their clients may have timed out, but the state machine still has to execute them all.
            string text = $"{_queries.Count} queries are already waiting for the state machine";
            callers.Complete(pending, new ErrorReply(ServerErrorKind.Busy, text));
            return;
        }

        ulong number = identities.NextNumber();
        callers.Pending.MarkUnderWay(pending, PendingStage.Querying);
        _queries.Add(number, pending);
        pending.Index = applier.SubmittedForCallers;
        applier.Gate.Query(number, question);
    }

    /// <summary>Replies with the state machine's result, if the client is still waiting.</summary>
    public void Complete(ulong number, QueryResult result)
    {
        if (_queries.TryTake(number, out PendingRequest pending) && pending.Stage == PendingStage.Querying)
        {
            callers.Complete(pending, (result.Result, pending.ForwardedBy) switch
            {
                (null, _) => new ErrorReply(ServerErrorKind.Refused, result.Error),
                ({ Length: > ForwardedAnswerMax } answer, not null) => new ErrorReply(
                    ServerErrorKind.Refused,
                    $"a response of {answer.Length} bytes: a follower can forward at most {ForwardedAnswerMax}"),
                ({ } answer, _) => new QueryReply(pending.Index, answer),
            });
        }
    }
}
