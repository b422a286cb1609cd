namespace RaftSim.Server;

// Safety argument (each hazard, then what prevents it):
// 1. Replicas diverge because only some skip. The setting never skips anything; it only makes its server wait. Only a committed
//    SkipCommand skips, and a server learns of it from its log, a snapshot or a peer.
// 2. A server applies the command before it learns of the skip. It stops on reaching the SkipCommand, so no snapshot of that
//    state extends past it. A snapshot lists the skips that its state honored, so a server that loads an earlier one stops too.
// 3. A snapshot honors a skip that it does not list. No snapshot starts while entries are blocked, and the skips that are
//    agreed until it is captured are added to its manifest.
// 4. A skip arrives while its command is in the apply stage. If the command throws there, it is undone and skipped. If not, the
//    server stops before it uses that result or a later one.
// 5. A skip is dropped from the list while it is needed. Only those are dropped that the stored snapshot covers, and whose
//    SkipCommand this server has passed. The SkipCommands of earlier commands precede that one. Their entries are dropped from
//    the log, too, so that a new server gets no command whose skip nobody can tell it.

/// <summary>
/// Learns which skips are agreed, from the log, a snapshot or a peer, and checks that this server's state has honored each one.
/// </summary>
internal sealed class SkipTracker(ThisServer self, SkipState state, Reporter events)
{
    private const int PeerSkipsMax = 1_000;

    private readonly List<Skip> _configured = state.Configured;

    // Skips that peers report as agreed. Each counts only once its entry arrives, as the peer may be in another cluster.
    private readonly List<Skip> _peerSkips = [];

    // Skips that were agreed while their commands were in the apply stage.
    private readonly List<Skip> _late = [];

    // The latest command whose automatic skip was delivered from the log, and the index up to which skips were last dropped.
    private LogIndex _passed;
    private LogIndex _shortenedThrough;

    /// <summary>Why the server must stop. Nothing is applied after that.</summary>
    public string? Failure { get; private set; }

    /// <summary>The last entry that the apply stage has got, and does not hold.</summary>
    public LogIndex Submitted { get; private set; }

    /// <summary>The last entry that the apply stage has reported or that a snapshot covers. It is too late to skip it.</summary>
    public LogIndex Settled { get; private set; }

    public void RecordSubmitted(LogIndex through) => Submitted = LogIndex.Max(Submitted, through);

    /// <summary>Records that a command has failed, so that the apply stage holds it and all later entries.</summary>
    public void RecordFailure(ApplyFailure failure)
    {
        Submitted = failure.Skip.Index.Previous;
        _late.Clear();
        state.Failed = state.Agreed.Contains(failure.Skip) ? null : failure;
    }

    /// <summary>Returns whether results may be used. If not, they include a command that the cluster has skipped.</summary>
    public bool TryAccept(LogIndex through, IReadOnlyList<ApplyResult> results)
    {
        Settled = LogIndex.Max(Settled, through);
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
        if (state.Agreed.Contains(skip) || (skip.IsAutomatic && skip.Index <= state.Floor))
        {
            return;
        }

        if (MayStillFail(skip))
        {
            _late.Add(skip);
        }
        else if (skip.Index <= Submitted)
        {
            FailAsApplied(skip);
            return;
        }

        state.Failed = state.Failed?.Skip == skip ? null : state.Failed;
        state.Agreed = [.. state.Agreed, skip];
        events.Raise(ServerEventKind.Refused, new(EventAction.None, EventPhase.Done, ReasonCode.CommandSkipped),
            $"{skip.Description} is skipped, as all servers have agreed");
    }

    /// <summary>Resumes from a snapshot, given the skips that its state honored.</summary>
    public void Restore(Skip[] honored, LogIndex last, LogIndex floor = default)
    {
        state.Floor = LogIndex.Max(state.Floor, floor);
        state.Agreed = [.. state.Agreed.Where(skip => !skip.IsAutomatic || skip.Index > floor)];
        foreach (Skip ignored in state.Agreed.Where(skip => skip.Index <= last && !honored.Contains(skip)))
        {
            FailAsApplied(ignored);
        }

        state.Agreed = [.. honored.Union(state.Agreed)];
        Submitted = last;
        Settled = last;
    }

    /// <summary>Records the skips that a peer reports as agreed.</summary>
    public void AddPeerSkips(Skip[] agreed)
    {
        foreach (Skip skip in agreed)
        {
            if (skip == state.Failed?.Skip)
            {
                Agree(skip);
            }
            else if (skip.Index > Submitted && _peerSkips.Count < PeerSkipsMax && !_peerSkips.Contains(skip))
            {
                _peerSkips.Add(skip);
            }
        }
    }

    /// <summary>Agrees on the skips that are committed in this server's log, but not delivered yet.</summary>
    /// <remarks>Two leaders may each append a skip of one command, with and without a cause. The first one counts.</remarks>
    public void AddCommitted()
    {
        foreach (Skip skip in state.Lookahead.TakeCommitted(self.Raft))
        {
            // A skip from this server's own log needs no matching entry.
            if (skip.Index > (skip.IsAutomatic ? Settled : Submitted) || MayStillFail(skip))
            {
                Agree(skip);
            }
        }
    }

    /// <summary>Agrees on the skips of these entries that peers have reported.</summary>
    public void AddReported(ReadOnlySpan<AppliedEntry> entries)
    {
        foreach (Skip skip in _peerSkips)
        {
            if (skip.MatchesAny(entries))
            {
                Agree(skip);
            }
        }
    }

    /// <summary>Returns the first skip of these entries that this server waits for; <see langword="null"/> for none.</summary>
    public Skip? FirstUndecided(ReadOnlySpan<AppliedEntry> entries) =>
        FirstUndecided(state.Promises.Skips, entries, FirstUndecided(_configured, entries, null));

    /// <summary>Forgets the promises, skips and settings that the state machine has passed.</summary>
    public void DropObsolete()
    {
        if (state.Promises.Skips.Count > 0)
        {
            state.Promises.Skips.RemoveAll(skip => skip.Index <= Submitted);
        }

        if (_passed > _shortenedThrough && self.Raft.SnapshotEnd.Index > _shortenedThrough)
        {
            _shortenedThrough = LogIndex.Min(_passed, self.Raft.SnapshotEnd.Index);
            (state.Agreed, state.Floor) = new SkipList(state.Agreed, state.Floor).Shorten(_shortenedThrough, SkipList.KeptMax);
        }

        if (state.Floor > LogIndex.Zero && state.Floor > self.Raft.LogStart.Index)
        {
            self.Raft.CompactThrough(state.Floor);
        }

        if (_peerSkips.Count > 0)
        {
            _peerSkips.RemoveAll(skip => skip.Index <= Submitted);
        }

        // A skip past the end of the log is kept, because this server may just be lagging.
        for (int i = _configured.Count - 1; i >= 0; i--)
        {
            Skip skip = _configured[i];
            bool isPast = skip.Index <= Submitted;
            if (!state.Agreed.Contains(skip) && (isPast || IsBeyondLog(skip)))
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

    private bool MayStillFail(Skip skip) =>
        self.UndoesCommands && skip.WakeAt is null && skip.Index > Settled && skip.Index <= Submitted;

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

    private Skip? FirstUndecided(List<Skip> skips, ReadOnlySpan<AppliedEntry> entries, Skip? first)
    {
        foreach (Skip skip in skips)
        {
            if ((first is null || skip.Index < first.Value.Index) && !state.Agreed.Contains(skip) && skip.MatchesAny(entries))
            {
                first = skip;
            }
        }

        return first;
    }

    private bool IsBeyondLog(Skip skip) => Submitted > LogIndex.Zero && skip.Index > self.Raft.LastIndex;

    private void FailAsApplied(Skip skip) =>
        Failure ??= $"{self.Options.Name} has not skipped {skip.Description}, but the cluster has: "
        + $"start it with the setting {self.Options.SkipSetting}={Skip.Join(state.Manual.Union([skip]))}, "
        + $"and if it stops again, {DataRemedies.ForUnusableData}";
}
