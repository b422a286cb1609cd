using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Stops a server. In a graceful stop, leadership is first transferred to another voter (dissertation §3.10), and in-flight
/// requests are completed. After a fatal error, the server stops immediately.
/// </summary>
internal sealed class Shutdown(ThisServer self, SkipState skips, Reporter events, ClientRequests clients, GracefulLeave leave)
{
    private MonoTime _stopDeadline = MonoTime.Never;
    private bool _isDrained;
    private bool _isFinished;
    private bool _isAnnounced;

    // The last term in which this server attempted a leadership transfer while stopping, and whether it found a successor.
    private Term _transferTerm;
    private bool _hasSuccessor;

    /// <summary>Whether a stop was requested, and the server can be stopped now.</summary>
    public bool CanStop => _stopDeadline != MonoTime.Never && (_isFinished || self.IsFailed);

    public bool IsStopping => _stopDeadline != MonoTime.Never;

    /// <summary>Whether the server is stopping or about to, so that no other stop may count on it.</summary>
    public bool IsAnnounced => _isAnnounced || IsStopping || leave.IsInProgress;

    /// <summary>Whether <see cref="Transfer"/> is due: once per term that this server leads while stopping.</summary>
    public bool NeedsTransfer => IsStopping && self.Raft.Role == RaftRole.Leader && _transferTerm != self.Raft.Term;

    /// <summary>Whether the stop is waiting for an on-disk state to be persisted.</summary>
    public bool IsPersisting { get; set; }

    /// <summary>Whether the stop waits only until the log shows which commands the server has not completed.</summary>
    public bool IsRecording => _isDrained && !CanStop;

    /// <summary>
    /// Whether a graceful stop must still record how far the state machine has got. An empty log stays empty, so that its
    /// directory still counts as unused.
    /// </summary>
    public bool NeedsStopRecord => self.UndoesCommands && !self.HasEmptyLog && !skips.Promises.HasStopped;

    /// <summary>Whether the server has failed because its log or its snapshot is corrupt.</summary>
    public bool HasFoundCorruption { get; private set; }

    public MonoTime NextDeadline => _isFinished ? MonoTime.Never : _stopDeadline;

    /// <summary>Stops the server immediately after a fatal error, which the message describes.</summary>
    public void Fail(string text, bool isCorruption = false)
    {
        self.MarkFailed();
        HasFoundCorruption |= isCorruption;
        clients.FailAll();
        events.Raise(ServerEventKind.Fatal, new(EventAction.Stop, EventPhase.Issued), text);
    }

    /// <inheritdoc cref="ServerInputKind.StopAnnounced"/>
    public void Announce() => _isAnnounced = true;

    /// <summary>Begins a graceful stop, which takes at most one election timeout.</summary>
    public void Begin(MonoTime now)
    {
        if (_stopDeadline == MonoTime.Never)
        {
            _stopDeadline = now + self.Options.ElectionTimeout;
        }
    }

    /// <summary>Attempts a leadership transfer. Without a successor, the consensus engine chooses one.</summary>
    public void Transfer(ServerId? successor, MonoTime now)
    {
        ProposeOutcome outcome = self.Raft.TransferLeadership(successor, now);
        _transferTerm = self.Raft.Term;
        _hasSuccessor = outcome.Result is ProposeResult.Accepted or ProposeResult.TransferInProgress;
    }

    /// <summary>Checks whether the stop has finished. Returns whether the server is stopping at all.</summary>
    public bool Advance(MonoTime now)
    {
        if (leave.IsDone)
        {
            Begin(now);
        }

        if (_stopDeadline == MonoTime.Never)
        {
            return false;
        }

        bool canWait = self.HasConsensus && now < _stopDeadline;
        bool keepsWaiting = canWait && (IsPersisting || ShouldWait(self.Raft));
        _isDrained |= !keepsWaiting;
        _isFinished |= _isDrained && !(canWait && (NeedsStopRecord || !skips.Promises.IsDurable));
        return true;
    }

    private bool ShouldWait(IConsensus raft)
    {
        if (raft.Role == RaftRole.Leader)
        {
            // A single voter can complete its pending requests on its own.
            return _hasSuccessor || (raft.Configuration.VoterCount == 1 && clients.Pending.Count > 0);
        }

        // There is no leader at the moment: the successor is being elected.
        return raft.Leader.IsNone ? _hasSuccessor : clients.Pending.Count > 0;
    }
}
