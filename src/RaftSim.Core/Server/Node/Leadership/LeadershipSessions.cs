using RaftSim.Raft;

namespace RaftSim.Server;

// Failure modes, and why they cannot occur:
// 1. A job starts on stale state, or reuses an earlier fencing token. Each leadership session appends an entry, and starts when
//    that is applied. Its fencing token is the client-visible index of that entry.
// 2. A restore changes the state and the indexes while a job runs. It ends all sessions, and those that have not started append a
//    new entry.
// 3. A session long outlives the leadership. Its expiry is measured from when a confirmation was requested, so responses that
//    were delayed, or queued during a process pause, cannot extend it.
// 4. A server on an older version halts at the entry. The entry is the command that initializes the autopilot settings, which
//    every version supports, and which is a no-op once settings exist.

/// <summary>Manages leadership sessions: the periods in which leader-only jobs may run.</summary>
internal sealed class LeadershipSessions(
    ThisServer self, WallClock wallClock, IdGenerator identities, Applier applier, Proposer proposer)
{
    // Several consecutive confirmations may be late before a session expires.
    private const int ConfirmationsPerTimeout = 8;

    private readonly List<JobSession> _sessions = [];

    // The in-flight reads that confirm leadership, and when each was requested.
    private readonly SortedDictionary<ulong, MonoTime> _pendingReads = [];

    // The epoch that all sessions belong to: the leader's term and the number of restores. Null if no session is possible.
    private (Term Term, int Restores)? _epoch;
    private MonoTime _nextConfirmAt;
    private MonoTime _confirmedUntil;
    private bool _isStopping;

    /// <summary>When the next confirmation is due, or the last one expires.</summary>
    public MonoTime NextDeadline { get; private set; } = MonoTime.Never;

    /// <summary>Registers a job that waits for a session.</summary>
    public void Add(ILeadershipSessionHolder holder) => _sessions.Add(new JobSession(holder));

    /// <summary>Disallows sessions from now on, because the server is stopping.</summary>
    public void Stop() => _isStopping = true;

    /// <summary>Picks this component's leadership confirmations out of the reads that a majority has confirmed.</summary>
    public void Confirm(ReadOnlySpan<ReadReady> reads)
    {
        for (int i = 0; i < reads.Length && _pendingReads.Count > 0; i++)
        {
            if (_pendingReads.Remove(reads[i].Context, out MonoTime requestedAt))
            {
                _confirmedUntil = MonoTime.Max(_confirmedUntil, requestedAt + self.Options.LeaseDuration);
            }
        }
    }

    /// <summary>Starts, extends and ends sessions. Returns whether the consensus engine may have new output.</summary>
    public bool Advance(MonoTime now)
    {
        NextDeadline = MonoTime.Never;
        if (_sessions.Count == 0)
        {
            return false;
        }

        UpdateEpoch(now);
        bool acted = false;
        foreach (JobSession session in _sessions)
        {
            acted |= Advance(session, now);
        }

        _sessions.RemoveAll(static session => session.IsEnded);
        if (_epoch is null || _sessions.Count == 0)
        {
            return acted;
        }

        acted |= RequestConfirmationIfDue(now);
        NextDeadline = now < _confirmedUntil ? MonoTime.Min(_nextConfirmAt, _confirmedUntil) : _nextConfirmAt;
        return acted;
    }

    private void UpdateEpoch(MonoTime now)
    {
        IConsensus raft = self.Raft;
        (Term, int)? epoch = raft.HasCommittedThisTerm && raft.TransferTarget.IsNone && !_isStopping
            ? (raft.Term, applier.Restores.CompletedCount)
            : null;
        if (epoch != _epoch)
        {
            _epoch = epoch;
            _nextConfirmAt = now;
            _confirmedUntil = now;
            _pendingReads.Clear();
            _sessions.ForEach(static session => session.Entry = null);
        }
    }

    private bool Advance(JobSession session, MonoTime now)
    {
        bool isConfirmed = session.Entry is not null && session.Entry <= applier.Applied && now < _confirmedUntil;
        if (!session.Holder.IsActive)
        {
            session.IsEnded = true;
        }
        else if (session.ExpiresAt is not null && !isConfirmed)
        {
            session.IsEnded = true;
            session.Holder.End();
        }
        else if (session.ExpiresAt is not null && session.ExpiresAt < _confirmedUntil)
        {
            session.ExpiresAt = _confirmedUntil;
            session.Holder.Extend(_confirmedUntil);
        }
        else if (session.ExpiresAt is null && isConfirmed)
        {
            session.ExpiresAt = _confirmedUntil;
            session.Holder.Begin((session.Entry!.Value + applier.State.RestoreIndexOffset).Value, _confirmedUntil);
        }
        else if (session.Entry is null && _epoch is not null)
        {
            session.Entry = proposer.ProposeInternal(new InitializeAutopilotCommand(self.Options.InitialAutopilot)
            {
                Id = identities.NextCommand(self.Id),
                Time = wallClock.At(now),
            }, now);
            return session.Entry is not null;
        }

        return false;
    }

    // Bypasses the read lease: a lease read would not show when the majority was last heard from.
    private bool RequestConfirmationIfDue(MonoTime now)
    {
        if (now < _nextConfirmAt)
        {
            return false;
        }

        _nextConfirmAt = now + new Duration((self.Options.ElectionTimeout.Nanos / ConfirmationsPerTimeout) + 1);
        ulong number = identities.NextNumber();
        ProposeResult result = self.BuiltIn?.RequestReadWithoutLease(number, now) ?? self.Raft.RequestRead(number, now);
        if (result != ProposeResult.Accepted)
        {
            return false;
        }

        _pendingReads.Add(number, now);
        return true;
    }

    private sealed class JobSession(ILeadershipSessionHolder holder)
    {
        public ILeadershipSessionHolder Holder { get; } = holder;

        /// <summary>The entry appended for this session in the current epoch.</summary>
        public LogIndex? Entry { get; set; }

        /// <summary>The expiry last reported to the holder; <see langword="null"/> before the session has started.</summary>
        public MonoTime? ExpiresAt { get; set; }

        public bool IsEnded { get; set; }
    }
}
