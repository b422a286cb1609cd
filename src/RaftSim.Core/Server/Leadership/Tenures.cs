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
internal sealed class Tenures(ThisServer self, Identities identities, Applier applier, Proposer proposer)
{
    // Several consecutive confirmations may be late before a session expires.
    private const int ConfirmationsPerTimeout = 8;

    private readonly List<Claim> _claims = [];

    // The in-flight reads that confirm leadership, and when each was requested.
    private readonly SortedDictionary<ulong, MonoTime> _asked = [];

    // The epoch that all sessions belong to: the leader's term and the number of restores. Null if no session is possible.
    private (Term Term, int Restores)? _basis;
    private MonoTime _askAt;
    private MonoTime _confirmedUntil;
    private bool _isStopping;

    /// <summary>When the next confirmation is due, or the last one expires.</summary>
    public MonoTime NextDeadline { get; private set; } = MonoTime.Never;

    /// <summary>Registers a job that waits for a session.</summary>
    public void Add(ITenureHolder holder) => _claims.Add(new Claim(holder));

    /// <summary>Disallows sessions from now on, because the server is stopping.</summary>
    public void Stop() => _isStopping = true;

    /// <summary>Picks this component's leadership confirmations out of the reads that a majority has confirmed.</summary>
    public void Confirm(ReadOnlySpan<ReadReady> reads)
    {
        for (int i = 0; i < reads.Length && _asked.Count > 0; i++)
        {
            if (_asked.Remove(reads[i].Context, out MonoTime askedAt))
            {
                _confirmedUntil = MonoTime.Max(_confirmedUntil, askedAt + self.Options.Raft.LeaseSpan);
            }
        }
    }

    /// <summary>Starts, extends and ends sessions. Returns whether the consensus engine may have new output.</summary>
    public bool Advance(MonoTime now)
    {
        NextDeadline = MonoTime.Never;
        if (_claims.Count == 0)
        {
            return false;
        }

        FollowBasis(now);
        bool acted = false;
        foreach (Claim claim in _claims)
        {
            acted |= Advance(claim, now);
        }

        _claims.RemoveAll(static claim => claim.IsOver);
        if (_basis is null || _claims.Count == 0)
        {
            return acted;
        }

        acted |= AskIfDue(now);
        NextDeadline = now < _confirmedUntil ? MonoTime.Min(_askAt, _confirmedUntil) : _askAt;
        return acted;
    }

    private void FollowBasis(MonoTime now)
    {
        IConsensus raft = self.Raft;
        (Term, int)? basis = raft.HasCommittedThisTerm && raft.TransferTarget.IsNone && !_isStopping
            ? (raft.Term, applier.Restores.Completed)
            : null;
        if (basis != _basis)
        {
            (_basis, _askAt, _confirmedUntil) = (basis, now, now);
            _asked.Clear();
            _claims.ForEach(static claim => claim.Entry = null);
        }
    }

    private bool Advance(Claim claim, MonoTime now)
    {
        bool isConfirmed = claim.Entry <= applier.Applied && now < _confirmedUntil;
        if (!claim.Holder.IsInterested)
        {
            claim.IsOver = true;
        }
        else if (claim.Until is not null && !isConfirmed)
        {
            claim.IsOver = true;
            claim.Holder.End();
        }
        else if (claim.Until < _confirmedUntil)
        {
            claim.Until = _confirmedUntil;
            claim.Holder.Extend(_confirmedUntil);
        }
        else if (claim.Until is null && isConfirmed)
        {
            claim.Until = _confirmedUntil;
            claim.Holder.Begin((claim.Entry!.Value + applier.State.IndexShift).Value, _confirmedUntil);
        }
        else if (claim.Entry is null && _basis is not null)
        {
            claim.Entry = proposer.ProposeOwn(new InitializeAutopilotCommand(self.Options.InitialAutopilot)
            {
                Id = identities.NextCommand(self.Id),
                Time = self.WallTimeAt(now),
            }, now);
            return claim.Entry is not null;
        }

        return false;
    }

    // Bypasses the read lease: a lease read would not show when the majority was last heard from.
    private bool AskIfDue(MonoTime now)
    {
        if (now < _askAt)
        {
            return false;
        }

        _askAt = now + new Duration((self.Options.ElectionTimeout.Nanos / ConfirmationsPerTimeout) + 1);
        ulong number = identities.NextNumber();
        if ((self.BuiltIn?.RequestReadWithoutLease(number, now) ?? self.Raft.RequestRead(number, now)) != ProposeResult.Accepted)
        {
            return false;
        }

        _asked.Add(number, now);
        return true;
    }

    private sealed class Claim(ITenureHolder holder)
    {
        public ITenureHolder Holder { get; } = holder;

        /// <summary>The entry appended for this session in the current epoch.</summary>
        public LogIndex? Entry { get; set; }

        /// <summary>The expiry last reported to the holder; <see langword="null"/> before the session has started.</summary>
        public MonoTime? Until { get; set; }

        public bool IsOver { get; set; }
    }
}
