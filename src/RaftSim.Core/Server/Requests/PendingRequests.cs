namespace RaftSim.Server;

/// <summary>The requests that have not been answered yet, by identity and by index in the log.</summary>
internal sealed class PendingRequests
{
    private readonly Lookup<CommandId, PendingRequest> _all = new();
    private readonly Lookup<LogIndex, PendingRequest> _proposed = new();
    private readonly OrderedRequests[] _stages = [new(), new(), new(), new(), new(), new(), new()];
    private readonly List<PendingRequest> _buffer = [];

    /// <summary>The number of requests.</summary>
    public int Count => _all.Count;

    /// <summary>The number of requests that wait for a leader.</summary>
    public int WaitingCount => _stages[(int)PendingStage.Waiting].Count;

    /// <summary>Adds a waiting request; returns false if its identity is there already.</summary>
    public bool TryAdd(PendingRequest pending)
    {
        if (!_all.Add(pending.Command, pending))
        {
            return false;
        }

        Enter(pending);
        return true;
    }

    /// <summary>Finds a request by its identity.</summary>
    public PendingRequest? Find(in CommandId command) => _all.TryFind(command, out PendingRequest pending) ? pending : null;

    /// <summary>Finds the request that was proposed at an index.</summary>
    public PendingRequest? FindProposed(LogIndex index) =>
        _proposed.TryFind(index, out PendingRequest pending) ? pending : null;

    /// <summary>Records that nothing was done for a request, or that what was done is certainly undone.</summary>
    public void MarkWaiting(PendingRequest pending) => Move(pending, PendingStage.Waiting);

    /// <summary>Records that a repeatable request is to be sent again, although it may have been carried out.</summary>
    public void MarkRepeated(PendingRequest pending)
    {
        pending.MayBeDone |= pending.Request.IsWrite;
        MarkWaiting(pending);
    }

    /// <summary>Records that a request was sent to the leader of a term.</summary>
    public void MarkForwarded(PendingRequest pending, ServerId leader, Term term, MonoTime now)
    {
        Move(pending, PendingStage.Forwarded);
        pending.SentTo = leader;
        pending.Term = term;
        pending.SentAt = now;
    }

    /// <summary>Records the index and the term at which a request was proposed.</summary>
    public void MarkProposed(PendingRequest pending, LogIndex index, Term term)
    {
        Move(pending, PendingStage.Proposed);
        pending.Index = index;
        pending.Term = term;
        _proposed[index] = pending;
    }

    /// <summary>Records that a request continues outside the log.</summary>
    public void MarkUnderWay(PendingRequest pending, PendingStage stage) => Move(pending, stage);

    /// <summary>Removes a request.</summary>
    public void Remove(PendingRequest pending)
    {
        Leave(pending);
        _all.Remove(pending.Command);

        // Code that still has a reference sees that the request is no longer under way.
        pending.Stage = PendingStage.Waiting;
    }

    /// <summary>
    /// Returns the requests in a stage, in order of identity. The list is valid until the next call, and its requests
    /// may be changed meanwhile.
    /// </summary>
    public List<PendingRequest> Of(PendingStage stage)
    {
        _buffer.Clear();
        _buffer.AddRange(_stages[(int)stage].All);
        return _buffer;
    }

    private void Move(PendingRequest pending, PendingStage stage)
    {
        Leave(pending);
        pending.Stage = stage;
        Enter(pending);
    }

    private void Enter(PendingRequest pending) => _stages[(int)pending.Stage].Add(pending);

    private void Leave(PendingRequest pending)
    {
        if (pending.Stage == PendingStage.Proposed && FindProposed(pending.Index) == pending)
        {
            _proposed.Remove(pending.Index);
        }

        _stages[(int)pending.Stage].Remove(pending);
    }
}
