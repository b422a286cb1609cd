namespace RaftSim.Server;

// Safety argument (each hazard, then what prevents it):
// 1. Replicas diverge because only some skip. The setting never skips anything; it only makes its server wait. Only a committed
//    SkipCommand skips, and a server learns of it from its log, a snapshot or a peer.
// 2. A server applies the command before it learns of the skip. It stops on reaching the SkipCommand, so no snapshot of that
//    state extends past it. A snapshot lists the skips that its state honored, so a server that loads an earlier one stops too.
// 3. A snapshot honors a skip that it does not list. No snapshot starts while entries are queued here, and the skips that are
//    agreed until it is captured are added to its manifest.
// 4. A skip arrives while its command is in the apply stage. If the command throws there, it comes back and is skipped. If not,
//    the server stops before it uses that result or a later one.
// 5. A skip is dropped from the list while it is needed. Only those are dropped that the stored snapshot covers, and whose
//    SkipCommand this server has passed. The SkipCommands of earlier commands precede that one. Their entries are dropped from
//    the log, too, so that a new server gets no command whose skip nobody can tell it.

/// <summary>
/// Forwards entries to the apply stage, tagged with the state machine calls to skip. An entry with an undecided skip blocks
/// everything after it, as a slow command would.
/// </summary>
internal sealed class SkipGate(ThisServer self, Reporter events, IApplyStage stage) : IApplyStage
{
    private const int PeerSkipsMax = 1_000;

    private readonly Queue<Job> _jobs = new();
    private readonly List<Skip> _configured = self.Skips.Configured;

    // Skips that peers report as agreed. Each counts only once its entry arrives, as the peer may be in another cluster.
    private readonly List<Skip> _peerSkips = [];

    // Skips that were agreed while their commands were in the apply stage.
    private readonly List<Skip> _late = [];
    private LogIndex _submitted;

    // The last entry that the apply stage has reported or that a snapshot covers, so that it is too late to skip it.
    private LogIndex _settled;

    // The latest command whose automatic skip was delivered from the log, and the index up to which skips were last dropped.
    private LogIndex _passed;
    private LogIndex _shortenedThrough;
    private bool _isSuspended;
    private bool _isHalted;

    /// <inheritdoc/>
    IStateMachine? IApplyStage.Machine => stage.Machine;

    /// <inheritdoc/>
    ChecksumReport IApplyStage.PollChecksums(ChecksumPoll poll) => stage.PollChecksums(poll);

    /// <summary>Why the server must stop. Nothing is applied after that.</summary>
    public string? Failure { get; private set; }

    /// <summary>Whether any work is queued, or the state is being rebuilt.</summary>
    public bool IsBlocked => _jobs.Count > 0 || _isSuspended;

    /// <inheritdoc/>
    public ApplyActivity Activity => _isSuspended ? new(LogIndex.Zero, IsLoading: true) : stage.Activity;

    /// <summary>The apply stage itself, for the steps of a rebuild.</summary>
    public IApplyStage Stage => stage;

    private SkipState State => self.Skips;

    /// <summary>
    /// Queues entries until <see cref="Release"/>, so that a later entry of the same event-loop iteration can still skip one.
    /// </summary>
    public void Submit(ReadOnlyMemory<AppliedEntry> entries, LogIndex through) => _jobs.Enqueue(new Job(entries, through, null));

    /// <inheritdoc/>
    public void Query(ulong number, ReadOnlyMemory<byte> query) => Query(number, new QueryRequest(query));

    /// <inheritdoc/>
    public void Query(ulong number, QueryRequest request)
    {
        if (IsBlocked)
        {
            Defer(number, request);
        }
        else
        {
            stage.Query(number, request);
        }
    }

    /// <inheritdoc/>
    public void Submit(in SnapshotOp op)
    {
        // A rebuild waits for the snapshot that is being read.
        if (IsBlocked && !(op.Kind == SnapshotOpKind.Read && self.UndoesCommands))
        {
            Defer(op);
        }
        else
        {
            stage.Submit(op);
        }
    }

    /// <summary>Forwards all work up to the first entry with an undecided skip.</summary>
    public void Release()
    {
        if (Failure is not null)
        {
            return;
        }

        AddCommittedSkips(State.Lookahead.TakeCommitted(self.Raft));
        State.Awaited = State.Failed?.Skip;
        while (!_isSuspended && _jobs.TryPeek(out Job job))
        {
            State.Awaited = FirstUndecided(job.Entries.Span);
            if (State.Awaited is { } awaited && TrySplitBefore(awaited.Index))
            {
                continue;
            }

            if (State.Awaited is not null || _isHalted || !State.Promises.TryPass(job.Through))
            {
                break;
            }

            _jobs.Dequeue();
            if (job.Callback is { } callback)
            {
                callback();
            }
            else
            {
                stage.Submit(WithSkips(job.Entries), job.Through);
                _submitted = LogIndex.Max(_submitted, job.Through);
            }
        }

        DropObsolete();
    }

    /// <summary>Passes no work until <see cref="Resume"/>, because the apply stage has failed at a command.</summary>
    public void Suspend(ApplyFailure failure)
    {
        _isSuspended = true;
        _submitted = failure.Skip.Index.Previous;
        _late.Clear();
        State.Failed = State.Agreed.Contains(failure.Skip) ? null : failure;
    }

    /// <summary>Queues the work that the apply stage has held, ahead of all other work.</summary>
    public void PutBack(IReadOnlyList<Action<IApplyStage>> held)
    {
        Job[] later = [.. _jobs];
        _jobs.Clear();
        foreach (Action<IApplyStage> submit in held)
        {
            submit(this);
        }

        Array.ForEach(later, _jobs.Enqueue);
    }

    /// <summary>Records that the state before the failed command has been rebuilt.</summary>
    public void Resume() => _isSuspended = false;

    /// <summary>
    /// Passes no more work, because the server stops. Returns the last entry that this process may have completed;
    /// <see langword="null"/> while the apply stage still has entries.
    /// </summary>
    public LogIndex? Halt()
    {
        _isHalted = true;
        return _isSuspended || _settled >= _submitted ? _submitted : null;
    }

    /// <summary>Returns whether results may be used. If not, they include a command that the cluster has skipped.</summary>
    public bool TryAccept(LogIndex through, IReadOnlyList<ApplyResult> results)
    {
        _settled = LogIndex.Max(_settled, through);
        return _late.Count == 0 || HasHonoredLateSkips(through, results);
    }

    /// <summary>Handles a <see cref="SkipCommand"/> that is delivered from the log.</summary>
    public void Pass(Skip skip)
    {
        Agree(skip);
        _passed = skip.IsAutomatic ? LogIndex.Max(_passed, skip.Index) : _passed;
    }

    /// <summary>Handles a committed <see cref="SkipCommand"/>.</summary>
    public void Agree(Skip skip)
    {
        if (State.Agreed.Contains(skip) || (skip.IsAutomatic && skip.Index <= State.Floor))
        {
            return;
        }

        if (MayComeBack(skip))
        {
            _late.Add(skip);
        }
        else if (skip.Index <= _submitted)
        {
            FailAsApplied(skip);
            return;
        }

        State.Failed = State.Failed?.Skip == skip ? null : State.Failed;
        State.Agreed = [.. State.Agreed, skip];
        events.Raise(ServerEventKind.Refused, new(EventAction.None, EventPhase.Done, ReasonCode.CommandSkipped),
            $"{skip.Description} is skipped, as all servers have agreed");
    }

    /// <summary>Resumes from a snapshot, given the skips that its state honored.</summary>
    public void Restore(Skip[] honored, LogIndex last, LogIndex floor = default)
    {
        State.Floor = LogIndex.Max(State.Floor, floor);
        State.Agreed = [.. State.Agreed.Where(skip => !skip.IsAutomatic || skip.Index > floor)];
        foreach (Skip ignored in State.Agreed.Where(skip => skip.Index <= last && !honored.Contains(skip)))
        {
            FailAsApplied(ignored);
        }

        State.Agreed = [.. honored.Union(State.Agreed)];
        _submitted = last;
        _settled = last;
    }

    /// <summary>Records the skips that a peer reports as agreed.</summary>
    public void AddPeerSkips(Skip[] agreed)
    {
        foreach (Skip skip in agreed)
        {
            if (skip == State.Failed?.Skip)
            {
                Agree(skip);
            }
            else if (skip.Index > _submitted && _peerSkips.Count < PeerSkipsMax && !_peerSkips.Contains(skip))
            {
                _peerSkips.Add(skip);
            }
        }
    }

    /// <summary>Tags consecutive entries with the skips that may concern them.</summary>
    public ReadOnlyMemory<AppliedEntry> WithSkips(ReadOnlyMemory<AppliedEntry> entries)
    {
        foreach (Skip skip in State.Agreed)
        {
            if (!entries.IsEmpty && Concerns(skip, entries.Span[0].Index))
            {
                return Tag(entries);
            }
        }

        return entries;
    }

    // An error names the earlier skips of the operator, too.
    private static bool Concerns(in Skip skip, LogIndex first) => !skip.IsAutomatic || skip.Index >= first;

    private static bool MatchesAny(in Skip skip, ReadOnlySpan<AppliedEntry> entries)
    {
        foreach (ref readonly AppliedEntry entry in entries)
        {
            if (skip.Matches(entry))
            {
                return true;
            }
        }

        return false;
    }

    // Separate methods, so that nothing is allocated unless work is deferred.
    private void Defer(ulong number, QueryRequest query) =>
        _jobs.Enqueue(new Job(default, default, () => stage.Query(number, query)));

    private void Defer(SnapshotOp op) => _jobs.Enqueue(new Job(default, default, () => stage.Submit(op)));

    private AppliedEntry[] Tag(ReadOnlyMemory<AppliedEntry> entries)
    {
        Skip[] skips = Array.FindAll(State.Agreed, skip => Concerns(skip, entries.Span[0].Index));
        return Array.ConvertAll(entries.ToArray(), entry => entry with { Skips = skips });
    }

    private bool MayComeBack(Skip skip) =>
        self.UndoesCommands && skip.WakeAt is null && skip.Index > _settled && skip.Index <= _submitted;

    // The commands before the awaited one must be applied. Otherwise no announcement would show that they stand.
    private bool TrySplitBefore(LogIndex awaited)
    {
        ReadOnlyMemory<AppliedEntry> entries = _jobs.Peek().Entries;
        int count = 0;
        while (count < entries.Length && entries.Span[count].Index < awaited)
        {
            count++;
        }

        if (count == 0 || count == entries.Length)
        {
            return false;
        }

        Job before = new(entries[..count], entries.Span[count - 1].Index, null);
        Job[] jobs = [before, _jobs.Dequeue() with { Entries = entries[count..] }, .. _jobs];
        _jobs.Clear();
        Array.ForEach(jobs, _jobs.Enqueue);
        return true;
    }

    // Two leaders may each append a skip of one command, with and without a cause. The first one in the log gives the result.
    private void AddCommittedSkips(Skip[] committed)
    {
        foreach (Skip skip in committed)
        {
            // A skip from this server's own log needs no matching entry.
            if (skip.Index > (skip.IsAutomatic ? _settled : _submitted) || MayComeBack(skip))
            {
                Agree(skip);
            }
        }
    }

    private bool HasHonoredLateSkips(LogIndex through, IReadOnlyList<ApplyResult> results)
    {
        foreach (Skip skip in _late.Where(skip => skip.Index <= through))
        {
            if (!results.Any(result => result.Index == skip.Index && result.Outcome == ApplyOutcome.Skipped))
            {
                FailAsApplied(skip);
            }
        }

        _late.RemoveAll(skip => skip.Index <= through);
        return Failure is null;
    }

    private Skip? FirstUndecided(ReadOnlySpan<AppliedEntry> entries)
    {
        foreach (Skip skip in _peerSkips)
        {
            if (MatchesAny(skip, entries))
            {
                Agree(skip);
            }
        }

        return State.Failed?.Skip ?? FirstUndecided(State.Promises.Skips, entries, FirstUndecided(_configured, entries, null));
    }

    private Skip? FirstUndecided(List<Skip> skips, ReadOnlySpan<AppliedEntry> entries, Skip? first)
    {
        foreach (Skip skip in skips)
        {
            if ((first is null || skip.Index < first.Value.Index) && !State.Agreed.Contains(skip) && MatchesAny(skip, entries))
            {
                first = skip;
            }
        }

        return first;
    }

    private void DropObsolete()
    {
        if (State.Promises.Skips.Count > 0)
        {
            State.Promises.Skips.RemoveAll(skip => skip.Index <= _submitted);
        }

        if (_passed > _shortenedThrough && self.Raft.SnapshotEnd.Index > _shortenedThrough)
        {
            _shortenedThrough = LogIndex.Min(_passed, self.Raft.SnapshotEnd.Index);
            (State.Agreed, State.Floor) = new SkipList(State.Agreed, State.Floor).Shorten(_shortenedThrough, SkipList.KeptMax);
        }

        if (State.Floor > LogIndex.Zero && State.Floor > self.Raft.LogStart.Index)
        {
            self.Raft.CompactThrough(State.Floor);
        }

        if (_peerSkips.Count > 0)
        {
            _peerSkips.RemoveAll(skip => skip.Index <= _submitted);
        }

        // A skip past the end of the log is kept, because this server may just be lagging.
        for (int i = _configured.Count - 1; i >= 0; i--)
        {
            Skip skip = _configured[i];
            bool isPast = skip.Index <= _submitted;
            if (!State.Agreed.Contains(skip) && (isPast || IsBeyondLog(skip)))
            {
                events.ReportRefusal(EventAction.Start, ReasonCode.None, $"{self.Options.SkipSetting}={skip} has no effect: "
                    + $"{self.Options.Name} has no such entry to apply", self.Id);
            }

            if (isPast)
            {
                _configured.RemoveAt(i);
            }
        }
    }

    private bool IsBeyondLog(Skip skip) => _submitted > LogIndex.Zero && skip.Index > self.Raft.LastIndex;

    private void FailAsApplied(Skip skip) =>
        Failure ??= $"{self.Options.Name} has not skipped {skip.Description}, but the cluster has: "
        + $"start it with the setting {self.Options.SkipSetting}={Skip.Join(State.Manual.Union([skip]))}, "
        + $"and if it stops again, {DataRemedies.ForUnusableData}";

    // Entries to apply, or another call to the apply stage that must stay ordered with them.
    private readonly record struct Job(ReadOnlyMemory<AppliedEntry> Entries, LogIndex Through, Action? Callback);
}
