namespace RaftSim.Server;

/// <summary>Passes queries to the user's state machine, and its results to the clients.</summary>
internal sealed class Queries(IdGenerator identities, ClientRequests clients, Applier applier, long bytesMax)
{
    private readonly Lookup<ulong, (PendingRequest Pending, LogIndex Floor)> _queries = new();
    private readonly RequestBudget _budget = new(bytesMax);

    /// <summary>
    /// Queues the query after everything that was passed to the state machine so far, so that it finds all of that applied.
    /// </summary>
    public void Begin(PendingRequest pending, QueryRequest query)
    {
        // The clients of earlier queries may have timed out, but the state machine still has to execute them all.
        ErrorReply? rejection = _queries.Count < Limits.PendingRequestsMax
            ? _budget.RejectionReason(pending.Request)
            : new(ServerErrorKind.Busy, $"{_queries.Count} queries are already waiting for the state machine");
        if (rejection is not null)
        {
            clients.Complete(pending, rejection);
            return;
        }

        ulong number = identities.NextNumber();
        clients.Pending.MarkInProgress(pending, PendingStage.Querying);
        _queries.Add(number, (pending, applier.State.ReadFloor));
        _budget.Add(pending.Request);
        pending.Index = applier.SubmittedClientIndex;
        applier.Queue.Submit(new QueryJob(number, query));
    }

    /// <summary>Replies with the state machine's result, if the client is still waiting.</summary>
    public void Complete(ulong number, QueryResult result)
    {
        if (!_queries.TryTake(number, out (PendingRequest Pending, LogIndex Floor) query))
        {
            return;
        }

        _budget.Remove(query.Pending.Request);
        if (query.Pending is { Stage: PendingStage.Querying } pending)
        {
            clients.Complete(pending, result.Result is { } payload
                ? new QueryReply(pending.Index, payload) { IndexFloor = query.Floor }
                : new ErrorReply(ServerErrorKind.Refused, result.Error));
        }
    }
}
