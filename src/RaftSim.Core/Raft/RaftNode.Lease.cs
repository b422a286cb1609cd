namespace RaftSim.Raft;

// Lease reads: the leader serves reads without a heartbeat round, trusting the clocks. Dissertation §6.4.1. Off by default. For
// why no read is stale, and under which conditions, see docs/RAFT.md, "Leases".
public sealed partial class RaftNode
{
    private readonly Duration _leaseDuration;

    // On the leader: the heartbeat round that renews the lease (0 for none), and when it was sent. The leader tracks one round at
    // a time; a reply to a later round counts for it, too.
    private ulong _leaseRound;
    private MonoTime _leaseRoundAt;
    private MonoTime? _leaseUntil;
    private bool _isLeaseForfeited;

    // On every server: the time until which it has promised not to vote.
    private MonoTime? _votesBlockedUntil;

    // §6.4.1: there is no lease during a transfer, because the servers that granted the lease may elect the target at any time.
    private bool HoldsLease => _now < _leaseUntil && _transferTarget.IsNone;

    // §6.4.1: a server that hears from a leader grants no vote for an election timeout, whatever else it receives in the
    // meantime. A newer term clears its known leader, but the leader still relies on the promise.
    private bool AreVotesBlocked => _now < _votesBlockedUntil;

    // ---- Leader ----

    /// <summary>
    /// Like <see cref="RequestRead"/>, but confirms leadership with a quorum even while this server holds a lease.
    /// </summary>
    internal ProposeResult RequestReadWithoutLease(ulong context, MonoTime now)
    {
        MonoTime? lease = _leaseUntil;
        _leaseUntil = null;
        ProposeResult result = RequestRead(context, now);
        _leaseUntil = lease;
        return result;
    }

    private void BeginLeaseRound()
    {
        if (_options.ReadLease && _leaseRound == 0)
        {
            _leaseRound = _readRound;
            _leaseRoundAt = _now;
        }
    }

    // §6.4.1: the lease starts when the round was sent. The other servers count from when it arrived, which was later. The time
    // at which their replies arrived proves nothing.
    private void RenewLease(ulong ackedRound)
    {
        if (_leaseRound != 0 && ackedRound >= _leaseRound)
        {
            _leaseUntil = _isLeaseForfeited ? null : _leaseRoundAt + _leaseDuration;
            _leaseRound = 0;
        }
    }

    // Ends the lease. The replies so far came from servers of another configuration, or were meant for a leader that no longer
    // leads.
    private void DropLease()
    {
        _leaseRound = 0;
        _leaseUntil = null;
    }

    // §3.10, §6.4.1: servers that promised not to vote still take part in an election that this leader requests, and the request
    // may arrive at any time. So this leader has no lease for the rest of the term, even if it aborts the transfer.
    private void ForfeitLease()
    {
        DropLease();
        _isLeaseForfeited = true;
    }

    // ---- Every server ----

    // Also called at startup, because promises are not persisted: the server cannot know whether or when it made one before it
    // stopped.
    private void BlockVotes()
    {
        if (_options.ReadLease)
        {
            _votesBlockedUntil = _now + _options.ElectionTimeout;
        }
    }
}
