namespace RaftSim.Server;

// A command must never be applied twice, so one that is not repeatable is sent to another leader only when it certainly was not
// applied and never will be:
//
// 1. It is proposed in one term only, that of the leader it was sent to, and at most once (RequestRouter).
// 2. Terms never decrease along a log (dissertation §3.5), so every committed entry of that term comes before the first
//    committed entry of a later one.
// 3. This server handles every committed entry, in order. If it has seen an entry of a later term but not the command,
//    the command was never committed, and no later leader will commit it.
//
// The third point fails if this server does not see the entries or cannot recognize its own: a snapshot was installed,
// or the entry is a configuration, which names no command. The write may then have been applied (MayBeDone). A transfer
// of leadership has no entry at all. The callers of these requests wait for the old leader's answer, but not longer
// than one election timeout after this server has learned of the next leader.

/// <summary>Decides about writes if the leader was lost before it answered.</summary>
internal sealed class LostWrites(ThisServer self, PendingRequests requests)
{
    // The term of the newest committed entry, and that of the newest one from an earlier term.
    private Term _committedTerm;
    private Term _committedTermBefore;
    private Term _settledTerm;

    // The latest term in which this server knew a leader.
    private Term _ledTerm;

    /// <summary>The time until which writes to earlier leaders wait for an answer.</summary>
    public MonoTime OverdueAt { get; private set; } = MonoTime.Never;

    /// <summary>Returns whether this server knows the leader of a new term, which moves <see cref="OverdueAt"/>.</summary>
    public bool NoteLeader(MonoTime now)
    {
        if (self.Raft.Leader.IsNone || self.Raft.Term == _ledTerm)
        {
            return false;
        }

        _ledTerm = self.Raft.Term;
        OverdueAt = now + self.Options.ElectionTimeout;
        return true;
    }

    /// <summary>Records the term of a committed entry.</summary>
    public void NoteCommittedTerm(Term term)
    {
        if (term != _committedTerm)
        {
            (_committedTermBefore, _committedTerm) = (_committedTerm, term);
        }
    }

    /// <summary>Records a committed configuration. It may be the change that the leader of its term was asked for.</summary>
    public void NoteConfigurationOf(Term term)
    {
        foreach (PendingRequest pending in requests.Of(PendingStage.Forwarded))
        {
            pending.MayBeDone |= pending.Request.Entry == EntryKind.Configuration && pending.Term == term;
        }
    }

    /// <summary>Records an installed snapshot. It may contain whatever an earlier leader was asked for.</summary>
    public void NoteHidden(Term term)
    {
        foreach (PendingRequest pending in requests.Of(PendingStage.Forwarded))
        {
            pending.MayBeDone |= pending.Request.IsWrite;
        }

        NoteCommittedTerm(term);
    }

    /// <summary>
    /// Lets the writes that were certainly not applied wait for the next leader, once an entry of a new term is committed.
    /// Returns whether there was such an entry.
    /// </summary>
    public bool TrySettle(LogIndex committed)
    {
        if (_committedTerm == _settledTerm)
        {
            return false;
        }

        _settledTerm = _committedTerm;
        foreach (PendingRequest pending in requests.Of(PendingStage.Forwarded))
        {
            if (pending.Term >= _committedTerm || pending.IsCommitted)
            {
                continue;
            }

            if (pending.Request.IsRepeatable)
            {
                requests.MarkRepeated(pending);
            }
            else if (!pending.MayBeDone && pending.Request.Entry is not null && !MayBeProposedAgain(pending))
            {
                requests.MarkWaiting(pending);
            }
        }

        foreach (PendingRequest pending in requests.Of(PendingStage.Proposed))
        {
            // An entry of a later term was committed before this index, so the proposed entry is gone, whether or not
            // another one has replaced it.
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
        bool isLost = pending.Stage switch
        {
            PendingStage.Forwarded => !pending.Request.IsRepeatable && !pending.IsCommitted,
            PendingStage.Proposed => pending.ForwardedBy is null && pending.Index > committed && !pending.Request.IsRepeatable,
            _ => false,
        };
        return isLost && pending.Term < _ledTerm && now >= OverdueAt;
    }

    // Earlier builds break the first rule above. If such a server leads again after another leader has replaced the
    // entry, it proposes the forwarded command again. So the answer is left to that server. If it runs this build, it
    // answers that nothing was done.
    private bool MayBeProposedAgain(PendingRequest pending) =>
        self.Raft.Leader == pending.SentTo && (_committedTermBefore > pending.Term || _committedTerm < self.Raft.Term);
}
