namespace RaftSim.Server;

// A command must never be applied twice, so a non-idempotent one is retried on another leader only when it definitely was not
// applied and never will be:
//
// 1. It is proposed in one term only, that of the leader it was sent to, and at most once (RequestRouter).
// 2. Terms never decrease along a log (dissertation §3.5), so every committed entry of that term comes before the first
//    committed entry of a later one.
// 3. This server handles every committed entry, in order. If it has seen an entry of a later term but not the command,
//    the command was never committed, and no later leader will commit it.
//
// The third point fails if this server does not see the entries or cannot recognize its own: a snapshot was installed, or the
// entry is a configuration, which has no command id. The write may then have been applied (MayBeApplied). A leadership transfer
// has no entry at all. The clients of these requests wait for the old leader's reply, but for at most one election timeout after
// this server has learned of the next leader.

/// <summary>Resolves in-doubt writes: those whose leader was lost before it replied.</summary>
internal sealed class InDoubtWrites(ThisServer self, PendingRequests requests)
{
    // The term of the newest committed entry.
    private Term _committedTerm;
    private Term _resolvedTerm;

    // The latest term in which this server knew a leader.
    private Term _leaderTerm;

    /// <summary>The deadline for replies to writes that were sent to earlier leaders.</summary>
    public MonoTime OverdueAt { get; private set; } = MonoTime.Never;

    /// <summary>Returns whether this server knows the leader of a new term, which moves <see cref="OverdueAt"/>.</summary>
    public bool RecordLeader(MonoTime now)
    {
        if (self.Raft.Leader.IsNone || self.Raft.Term == _leaderTerm)
        {
            return false;
        }

        _leaderTerm = self.Raft.Term;
        OverdueAt = now + self.Options.ElectionTimeout;
        return true;
    }

    /// <summary>Records the term of a committed entry.</summary>
    public void RecordCommittedTerm(Term term) => _committedTerm = term;

    /// <summary>Records a committed configuration. It may be the change that was forwarded to the leader of its term.</summary>
    public void RecordConfiguration(Term term)
    {
        foreach (PendingRequest pending in requests.Of(PendingStage.Forwarded))
        {
            pending.MayBeApplied |= pending.Request.Entry == EntryKind.Configuration && pending.Term == term;
        }
    }

    /// <summary>Records an installed snapshot. It may include any write that was forwarded to an earlier leader.</summary>
    public void RecordSnapshotInstall(Term term)
    {
        foreach (PendingRequest pending in requests.Of(PendingStage.Forwarded))
        {
            pending.MayBeApplied |= pending.Request.IsWrite;
        }

        RecordCommittedTerm(term);
    }

    /// <summary>
    /// Once an entry of a new term is committed, requeues the writes that were definitely not applied for the next leader.
    /// Returns whether there was such an entry.
    /// </summary>
    public bool TryResolve(LogIndex committed)
    {
        if (_committedTerm == _resolvedTerm)
        {
            return false;
        }

        _resolvedTerm = _committedTerm;
        foreach (PendingRequest pending in requests.Of(PendingStage.Forwarded))
        {
            if (pending.Term >= _committedTerm || pending.IsCommitted)
            {
                continue;
            }

            if (pending.Request.IsRepeatable)
            {
                requests.MarkForRetry(pending);
            }
            else if (!pending.MayBeApplied && pending.Request.Entry is not null)
            {
                requests.MarkWaiting(pending);
            }
        }

        foreach (PendingRequest pending in requests.Of(PendingStage.Proposed))
        {
            // An entry of a later term was committed before this index, so the proposed entry can never commit, whether or not it
            // has been overwritten.
            if (pending.Term < _committedTerm && pending.Index > committed)
            {
                requests.MarkWaiting(pending);
            }
        }

        return true;
    }

    /// <summary>
    /// Whether another server has led for an election timeout, and the outcome of a write is still not known.
    /// </summary>
    public bool IsOverdue(PendingRequest pending, LogIndex committed, MonoTime now)
    {
        bool isInDoubt = pending.Stage switch
        {
            PendingStage.Forwarded => !pending.Request.IsRepeatable && !pending.IsCommitted,
            PendingStage.Proposed => pending.ForwardedBy is null && pending.Index > committed && !pending.Request.IsRepeatable,
            _ => false,
        };
        return isInDoubt && pending.Term < _leaderTerm && now >= OverdueAt;
    }
}
