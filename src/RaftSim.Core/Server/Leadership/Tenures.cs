using RaftSim.Raft;

namespace RaftSim.Server;

// What could break, and why it does not:
// 1. A job starts on an old state, or with a number that an earlier one had. Each tenure appends an entry, and begins when that
//    is applied. Its number is the index of that entry, as callers count.
// 2. A restore changes the state and the indexes under a job. It ends all tenures, and those that have not begun append again.
// 3. A tenure outlasts the leadership for long. It counts from when a confirmation was requested, so answers that were delayed,
//    or that waited during a pause, cannot prolong it.
// 4. A server of an older version stops at the entry. It is the command that writes the first autopilot settings, which every
//    version knows, and which has no effect when there are settings.

/// <summary>Decides when jobs that need the leadership may run.</summary>
internal sealed class Tenures(ThisServer self, Identities identities, Applier applier, Proposer proposer)
{
    // Several confirmations in a row may be late before a tenure ends.
    private const int ConfirmationsPerTimeout = 8;

    private readonly List<Claim> _claims = [];

    // The confirmations under way, and when each was requested.
    private readonly SortedDictionary<ulong, MonoTime> _asked = [];

    // What all tenures depend on: the term in which this server leads, and the number of restores. Null if there can be none.
    private (Term Term, int Restores)? _basis;
    private MonoTime _askAt;
    private MonoTime _confirmedUntil;
    private bool _isStopping;

    /// <summary>When the next confirmation is due, or the last one runs out.</summary>
    public MonoTime NextDeadline { get; private set; } = MonoTime.Never;

    /// <summary>Lets a job wait for a tenure.</summary>
    public void Add(ITenureHolder holder) => _claims.Add(new Claim(holder));

    /// <summary>Allows no tenure from now on, because the server stops.</summary>
    public void Stop() => _isStopping = true;

    /// <summary>Looks for its confirmations among the reads that a majority has confirmed.</summary>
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

    /// <summary>Begins, extends and ends tenures. Returns whether that may have produced new output of the consensus.</summary>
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

    // A read that a lease answers would say nothing about when the majority was heard.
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

        /// <summary>The entry that was appended for the tenure, on the present basis.</summary>
        public LogIndex? Entry { get; set; }

        /// <summary>The end that the holder knows; <see langword="null"/> before the tenure has begun.</summary>
        public MonoTime? Until { get; set; }

        public bool IsOver { get; set; }
    }
}
