namespace RaftSim.Server;

/// <summary>The pending requests, indexed by id and by log index.</summary>
/// <param name="bytesMax">Their <see cref="RequestBudget"/>.</param>
internal sealed class PendingRequests(long bytesMax)
{
    private readonly Lookup<CommandId, PendingRequest> _all = new();
    private readonly Lookup<LogIndex, PendingRequest> _proposed = new();
    private readonly OrderedRequests[] _stages = [new(), new(), new(), new(), new(), new(), new()];
    private readonly List<PendingRequest> _buffer = [];
    private readonly RequestBudget _budget = new(bytesMax);

    /// <summary>The number of requests.</summary>
    public int Count => _all.Count;

    /// <summary>The number of requests that wait for a leader.</summary>
    public int WaitingCount => _stages[(int)PendingStage.Waiting].Count;

    /// <summary>Returns the rejection of a request if too many are already pending.</summary>
    public ErrorReply? RejectionReason(ServerRequest request) => Count < Limits.PendingRequestsMax
        ? _budget.RejectionReason(request)
        : new(ServerErrorKind.Busy, $"{Count} requests are already waiting");

    /// <summary>Adds a waiting request; returns false if its id is already present.</summary>
    public bool TryAdd(PendingRequest pending)
    {
        if (!_all.Add(pending.Command, pending))
        {
            return false;
        }

        _budget.Add(pending.Request);
        AddToStage(pending);
        return true;
    }

    /// <summary>Finds a request by its id.</summary>
    public PendingRequest? Find(in CommandId command) => _all.TryFind(command, out PendingRequest pending) ? pending : null;

    /// <summary>Finds the request that was proposed at an index.</summary>
    public PendingRequest? FindProposed(LogIndex index) =>
        _proposed.TryFind(index, out PendingRequest pending) ? pending : null;

    /// <summary>Requeues a request that has had no effect, or whose effect was definitely discarded.</summary>
    public void MarkWaiting(PendingRequest pending) => Move(pending, PendingStage.Waiting);

    /// <summary>Requeues an idempotent request for a retry, although it may have been executed.</summary>
    public void MarkForRetry(PendingRequest pending)
    {
        pending.MayBeApplied |= pending.Request.IsWrite;
        MarkWaiting(pending);
    }

    /// <summary>Records that a request was sent to the leader of a term.</summary>
    public void MarkForwarded(PendingRequest pending, ServerId leader, Term term, MonoTime now)
    {
        Move(pending, PendingStage.Forwarded);
        pending.SentTo = leader;
        pending.Term = term;
        pending.SentAt = now;
        pending.RoundTrips = 0;
        pending.Retransmissions = 0;
    }

    /// <summary>Records the index and the term at which a request was proposed.</summary>
    public void MarkProposed(PendingRequest pending, LogIndex index, Term term)
    {
        Move(pending, PendingStage.Proposed);
        pending.Index = index;
        pending.Term = term;
        _proposed[index] = pending;
    }

    /// <summary>Moves a request to a stage that needs no log entry.</summary>
    public void MarkInProgress(PendingRequest pending, PendingStage stage) => Move(pending, stage);

    /// <summary>Removes a request.</summary>
    public void Remove(PendingRequest pending)
    {
        RemoveFromStage(pending);
        _all.Remove(pending.Command);
        _budget.Remove(pending.Request);

        // Code that still holds a reference sees that the request is no longer in progress.
        pending.Stage = PendingStage.Waiting;
    }

    /// <summary>
    /// Returns the requests in a stage, ordered by id. The list is valid until the next call, and its requests may be changed
    /// meanwhile.
    /// </summary>
    public List<PendingRequest> Of(PendingStage stage)
    {
        _buffer.Clear();
        _buffer.AddRange(_stages[(int)stage].All);
        return _buffer;
    }

    private void Move(PendingRequest pending, PendingStage stage)
    {
        RemoveFromStage(pending);
        pending.Stage = stage;
        AddToStage(pending);
    }

    private void AddToStage(PendingRequest pending) => _stages[(int)pending.Stage].Add(pending);

    private void RemoveFromStage(PendingRequest pending)
    {
        if (pending.Stage == PendingStage.Proposed && FindProposed(pending.Index) == pending)
        {
            _proposed.Remove(pending.Index);
        }

        _stages[(int)pending.Stage].Remove(pending);
    }
}
