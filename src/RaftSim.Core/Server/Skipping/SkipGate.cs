namespace RaftSim.Server;

// Safety argument (each hazard, then what prevents it):
// 1. Replicas diverge because only some skip. The setting never skips anything; it only makes its server wait. Only a committed
//    SkipCommand skips, and a server learns of it from its log, a snapshot or a peer.
// 2. A server applies the command before it learns of the skip. It stops on reaching the SkipCommand, so no snapshot of that
//    state extends past it. A snapshot lists the skips that its state honored, so a server that loads an earlier one stops too.
// 3. A snapshot honors a skip that it does not list. No snapshot starts while entries are queued here.

/// <summary>
/// Forwards entries to the apply stage, tagged with the state machine calls to skip. An entry with an undecided skip blocks
/// everything after it, as a slow command would.
/// </summary>
internal sealed class SkipGate(ThisServer self, Reporter events, IApplyStage stage) : IApplyStage
{
    private const int HeardMax = 1_000;

    private readonly Queue<Job> _jobs = new();
    private readonly List<Skip> _wanted = [.. Skip.Split(self.Options.SkipCommands)!.Distinct().OrderBy(skip => skip.Index)];

    // Skips that peers report as agreed. Each counts only once its entry arrives, as the peer may be in another cluster.
    private readonly List<Skip> _heard = [];
    private LogIndex _passed;

    /// <inheritdoc/>
    IStateMachine? IApplyStage.Machine => stage.Machine;

    /// <inheritdoc/>
    ChecksumReport IApplyStage.PollChecksums(ChecksumPoll poll) => stage.PollChecksums(poll);

    /// <summary>Why the server must stop. Nothing is applied after that.</summary>
    public string? Failure { get; private set; }

    /// <summary>Whether any work is queued.</summary>
    public bool IsHolding => _jobs.Count > 0;

    private SkipState State => self.Skips;

    /// <summary>Queues entries until <see cref="Release"/>, so that a later entry of the same round can still skip one.</summary>
    public void Submit(ReadOnlyMemory<AppliedEntry> entries, LogIndex through) => _jobs.Enqueue(new Job(entries, through, null));

    /// <inheritdoc/>
    public void Query(ulong number, ReadOnlyMemory<byte> query) => Query(number, new QueryRequest(query));

    /// <inheritdoc/>
    public void Query(ulong number, QueryRequest request)
    {
        if (IsHolding)
        {
            Hold(number, request);
        }
        else
        {
            stage.Query(number, request);
        }
    }

    /// <inheritdoc/>
    public void Submit(in SnapshotOp op)
    {
        if (IsHolding)
        {
            Hold(op);
        }
        else
        {
            stage.Submit(op);
        }
    }

    /// <summary>Forwards all work up to the first entry with an undecided skip.</summary>
    public void Release()
    {
        if (Failure is not null || self.Raft.IsReplaying)
        {
            return;
        }

        Hear(State.Ahead.TakeCommitted(self.Raft));
        State.Awaited = null;
        while (_jobs.TryPeek(out Job job) && (State.Awaited = FirstUndecided(job.Entries.Span)) is null)
        {
            _jobs.Dequeue();
            if (job.Other is { } other)
            {
                other();
            }
            else
            {
                stage.Submit(WithSkips(job.Entries), job.Through);
                _passed = LogIndex.Max(_passed, job.Through);
            }
        }

        DropUseless();
    }

    /// <summary>Handles a committed <see cref="SkipCommand"/>.</summary>
    public void Agree(Skip skip)
    {
        if (State.Agreed.Contains(skip))
        {
            return;
        }

        if (skip.Index <= _passed)
        {
            FailAsApplied(skip);
            return;
        }

        State.Agreed = [.. State.Agreed, skip];
        events.Raise(ServerEventKind.Refused, new(EventAction.None, EventPhase.Done, ReasonCode.CommandSkipped),
            $"{skip.What} is skipped, as all servers have agreed");
    }

    /// <summary>Resumes from a snapshot, given the skips that its state honored.</summary>
    public void Restore(Skip[] obeyed, LogIndex last)
    {
        foreach (Skip ignored in State.Agreed.Where(skip => skip.Index <= last && !obeyed.Contains(skip)))
        {
            FailAsApplied(ignored);
        }

        State.Agreed = [.. State.Agreed.Union(obeyed)];
        _passed = last;
    }

    /// <summary>Records the skips that a peer reports as agreed.</summary>
    public void Hear(Skip[] agreed)
    {
        foreach (Skip skip in agreed)
        {
            if (skip.Index > _passed && _heard.Count < HeardMax && !_heard.Contains(skip))
            {
                _heard.Add(skip);
            }
        }
    }

    private static bool IsAmong(in Skip skip, ReadOnlySpan<AppliedEntry> entries)
    {
        foreach (ref readonly AppliedEntry entry in entries)
        {
            if (skip.Names(entry))
            {
                return true;
            }
        }

        return false;
    }

    // Separate methods, so that nothing is allocated unless work is deferred.
    private void Hold(ulong number, QueryRequest query) =>
        _jobs.Enqueue(new Job(default, default, () => stage.Query(number, query)));

    private void Hold(SnapshotOp op) => _jobs.Enqueue(new Job(default, default, () => stage.Submit(op)));

    private Skip? FirstUndecided(ReadOnlySpan<AppliedEntry> entries)
    {
        foreach (Skip skip in _heard)
        {
            if (IsAmong(skip, entries))
            {
                Agree(skip);
            }
        }

        foreach (Skip skip in _wanted)
        {
            if (!State.Agreed.Contains(skip) && IsAmong(skip, entries))
            {
                return skip;
            }
        }

        return null;
    }

    private ReadOnlyMemory<AppliedEntry> WithSkips(ReadOnlyMemory<AppliedEntry> entries) => State.Agreed.Length == 0
        ? entries
        : Array.ConvertAll(entries.ToArray(), entry => entry with { Skips = State.Agreed });

    private void DropUseless()
    {
        if (_heard.Count > 0)
        {
            _heard.RemoveAll(skip => skip.Index <= _passed);
        }

        // A skip past the end of the log is kept, because this server may just be lagging.
        for (int i = _wanted.Count - 1; i >= 0; i--)
        {
            Skip skip = _wanted[i];
            bool isPast = skip.Index <= _passed;
            if (!State.Agreed.Contains(skip) && (isPast || (_passed > LogIndex.Zero && skip.Index > self.Raft.LastIndex)))
            {
                events.RefuseOnce(EventAction.Start, ReasonCode.None, $"{self.Options.SkipSetting}={skip} has no effect: "
                    + $"{self.Options.Name} has no such entry to apply", self.Id);
            }

            if (isPast)
            {
                _wanted.RemoveAt(i);
            }
        }
    }

    private void FailAsApplied(Skip skip) => Failure ??= $"{self.Options.Name} has not skipped {skip.What}, but the cluster has: "
        + $"start it with the setting {self.Options.SkipSetting}={Skip.Join(State.Agreed.Union([skip]))}, "
        + "and empty its data folder if it stops again";

    // Entries to apply, or another call to the apply stage that must stay ordered with them.
    private readonly record struct Job(ReadOnlyMemory<AppliedEntry> Entries, LogIndex Through, Action? Other);
}
