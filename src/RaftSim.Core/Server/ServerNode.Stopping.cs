using RaftSim.Raft;

namespace RaftSim.Server;

// Stops the server gracefully: leadership moves to another voter first (dissertation §3.10), and requests under way are answered.
public sealed partial class ServerNode
{
    private MonoTime _stopBy = MonoTime.Never;
    private bool _isLeaving;
    private bool _hasLeft;

    // The last term in which this server looked for a successor while it was stopping, and whether it found one.
    private Term _handedOverIn;
    private bool _hasSuccessor;
    private bool _isStopFinished;

    /// <summary>
    /// After <see cref="ServerInput.StopRequested"/>: whether the server can be stopped now. It can if it no longer
    /// leads and its requests are answered, if waiting for that is pointless, or after one election timeout.
    /// </summary>
    public bool IsReadyToStop => _stopBy != MonoTime.Never && (_isStopFinished || _self.IsFailed);

    private void BeginStop(MonoTime now)
    {
        if (_stopBy == MonoTime.Never)
        {
            _stopBy = now + _options.ElectionTimeout;
        }
    }

    private void HandOverIfStopping(MonoTime now)
    {
        if (_stopBy == MonoTime.Never || _self.Raft.Role != RaftRole.Leader || _handedOverIn == _self.Raft.Term)
        {
            return;
        }

        ProposeOutcome outcome = _self.Raft.TransferLeadership(null, now);
        _handedOverIn = _self.Raft.Term;
        _hasSuccessor = outcome.Result is ProposeResult.Accepted or ProposeResult.TransferInProgress;
    }

    // The leader removes this server. Meanwhile the server does not announce itself, because a listed server would be
    // admitted again.
    private RemoveServerRequest BeginLeave()
    {
        _isLeaving = true;
        return new RemoveServerRequest(_self.Id.Value, null);
    }

    // An earlier request may have removed the server already.
    private ServerReply SettleLeave(ServerReply reply)
    {
        if (reply is not (DoneReply or ErrorReply { Kind: ServerErrorKind.NotFound }))
        {
            // A server that was removed after all joins again. So it is never left running without a cluster.
            _isLeaving = false;
            return reply;
        }

        _hasLeft = true;
        _events.Raise(ServerEventKind.Membership, new(EventAction.LeaveCluster, EventPhase.Done),
            $"{_options.Name} has left the cluster {_self.Cluster} for good, and stops");
        return new DoneReply();
    }

    private void FinishStop(MonoTime now)
    {
        if (_hasLeft)
        {
            BeginStop(now);
        }

        if (_stopBy != MonoTime.Never)
        {
            _isStopFinished |= !_self.HasConsensus || now >= _stopBy || !IsWorthWaiting(_self.Raft);
            _log.MarkIfIdle();
        }
    }

    private bool IsWorthWaiting(IConsensus raft)
    {
        if (raft.Role == RaftRole.Leader)
        {
            // A single voter needs no other server to finish what it has begun.
            return _hasSuccessor || (raft.Configuration.VoterCount == 1 && _requests.Count > 0);
        }

        // There is no leader at the moment: the successor is being elected.
        return raft.Leader.IsNone ? _hasSuccessor : _requests.Count > 0;
    }
}
