using RaftSim.Raft;
using RaftSim.Wire;

namespace RaftSim.Server;

/// <summary>
/// Appends commands to the leader's log. Commands of client sessions carry the session time (dissertation §6.3). The sessions
/// themselves are in the apply stage: <see cref="SessionMachine"/>.
/// </summary>
internal sealed class Proposer(
    ThisServer self, WallClock wallClock, SkipState skips, ClientRequests clients, ClusterState state, LeaderClock clock,
    CommandGate gate)
{
    // The latest session time, when it was computed, and the leader term for which it is valid.
    private Duration _sessionTime;
    private MonoTime _sessionTimeAt;
    private Term _sessionTimeTerm;

    // Commands deferred by backpressure, in arrival order, until the consensus engine has capacity.
    private readonly Queue<(PendingRequest Pending, ClusterCommand Command)> _deferred = new();

    // Proposed entries that may change autopilot's settings, until they are delivered to the applier.
    private readonly Queue<LogPosition> _settingsAt = new();

    /// <summary>The reply to a command that is rejected for lack of capacity.</summary>
    public static ErrorReply Busy => new(ServerErrorKind.Busy, "too many commands are waiting to be committed");

    private bool HasCapacity => self.Raft.HasCapacity;

    /// <summary>Proposes a client's command, or defers it if the consensus engine has no capacity.</summary>
    public void Propose(PendingRequest pending, ClusterCommand command, MonoTime now)
    {
        if (_deferred.Count > 0 || !HasCapacity || !TryPropose(pending, command, now))
        {
            pending.IsDeferred = true;
            _deferred.Enqueue((pending, command));
        }
    }

    /// <summary>Proposes deferred commands while there is capacity. Returns whether there were any.</summary>
    public bool ProposeDeferred(MonoTime now)
    {
        bool acted = false;
        while (_deferred.Count > 0)
        {
            (PendingRequest pending, ClusterCommand command) = _deferred.Peek();

            // A request that has timed out is dropped even without capacity, because no budget counts it any more.
            bool isPending = clients.Pending.Find(pending.Command) == pending;
            if (isPending && (!HasCapacity || !TryPropose(pending, command, now)))
            {
                break;
            }

            _deferred.Dequeue();
            pending.IsDeferred = false;
            acted |= isPending;
        }

        return acted;
    }

    /// <summary>Whether newer autopilot settings are committed after the last entry delivered to the applier.</summary>
    public bool HasSettingsAfter(LogIndex submitted)
    {
        while (_settingsAt.TryPeek(out LogPosition at) && (at.Index <= submitted || at.Term != self.Raft.Term))
        {
            _settingsAt.Dequeue();
        }

        return _settingsAt.TryPeek(out LogPosition next) && next.Index <= self.Raft.Commit;
    }

    /// <summary>Releases the deferred commands for the next leader, because the term has ended.</summary>
    public void Stop()
    {
        while (_deferred.TryDequeue(out (PendingRequest Pending, ClusterCommand) deferred))
        {
            deferred.Pending.IsDeferred = false;
        }
    }

    // Returns false if the command must wait, and later ones behind it.
    private bool TryPropose(PendingRequest pending, ClusterCommand command, MonoTime now)
    {
        // Every client command enters the log here, so it is validated regardless of earlier checks.
        if (gate.ApproveOrRefuse(pending, ref command) is { } refusal)
        {
            clients.Complete(pending, refusal);
            return true;
        }

        if (gate.MustWait(command))
        {
            return false;
        }

        Append(pending, command, now);
        return true;
    }

    private void Append(PendingRequest pending, ClusterCommand command, MonoTime now)
    {
        if (command is UserCommand or SessionCommand or RestoreCommand)
        {
            if (skips.Awaited is not null && self.Raft.IsApplyWindowFull)
            {
                clients.Complete(pending, DescribeBacklog());
                return;
            }

            command = command with { Clock = clock.Advance(now), RequiresNullBytes = self.HasBytesInJson };
        }

        if (!CommandWire.TryEncode(command, out ReadOnlyMemory<byte> bytes, out string problem))
        {
            clients.Complete(pending, new ErrorReply(ServerErrorKind.Refused, problem));
            return;
        }

        ProposeOutcome outcome = self.Raft.Propose([new Proposal(bytes)], now);
        switch (outcome.Result)
        {
            case ProposeResult.Accepted:
                clients.Pending.MarkProposed(pending, outcome.First, outcome.Term);
                if (command is SetAutopilotCommand or RestoreCommand { Step.Verb: RestoreVerb.Commit })
                {
                    _settingsAt.Enqueue(new LogPosition(outcome.First, outcome.Term));
                }

                break;
            case ProposeResult.Busy:
                clients.Complete(pending, DescribeBacklog());
                break;
            default:
                pending.BlockedReason = null;
                break;
        }
    }

    private ErrorReply DescribeBacklog() => skips.Awaited is { } skip
        ? new(ServerErrorKind.Busy, $"too many commands are waiting until all servers agree to skip {skip.Description}: "
            + "see raftsim status")
        : Busy;

    /// <summary>Proposes the command for a request that concerns a client session.</summary>
    public void ProposeInSession(PendingRequest pending, MonoTime now)
    {
        AdvanceSessionTime(now);
        (SessionUse use, ReadOnlyMemory<byte> payload) = pending.Request switch
        {
            OpenSessionRequest open => (new SessionUse(SessionVerb.Open, default, open.Lifetime, _sessionTime), default),
            KeepSessionRequest keep => (Of(SessionVerb.Keep, new SessionNumber(keep.Session, 0, keep.OldestOpen)), default),
            CloseSessionRequest close => (Of(SessionVerb.Close, new SessionNumber(close.Session, 0, 0)), default),
            ProposeRequest { Session: { } command } propose => (Of(SessionVerb.Propose, command), propose.Payload),
            _ => throw new InvariantException($"{pending.Request.GetType().Name} is not a session request"),
        };
        Propose(pending, new SessionCommand(use, payload) { Id = pending.Command, Time = wallClock.At(now) }, now);

        SessionUse Of(SessionVerb verb, in SessionNumber target) => new(verb, target, Duration.Zero, _sessionTime);
    }

    /// <summary>Proposes a command that this server originates. Returns its index; null if it was not accepted.</summary>
    public LogIndex? ProposeInternal(ClusterCommand command, MonoTime now)
    {
        Proposal proposal = new(WireCodec.EncodeCommand(command)) { BypassesLimits = command is SkipCommand };
        ProposeOutcome outcome = self.Raft.Propose([proposal], now);
        return outcome.IsAccepted ? outcome.First : null;
    }

    /// <summary>
    /// Advances the session time by the time elapsed on this leader's clock, and at least to the committed session time. It may
    /// be too low until the entries of earlier terms are applied.
    /// </summary>
    public void AdvanceSessionTime(MonoTime now)
    {
        if (self.Raft.Term != _sessionTimeTerm)
        {
            // This server has just become the leader. Time without a leader is not counted. The first command may arrive in the
            // same step in which this server was elected.
            _sessionTimeTerm = self.Raft.Term;
            _sessionTime = state.SessionTime;
            _sessionTimeAt = now;
        }

        Duration time = _sessionTime + (now - _sessionTimeAt);
        _sessionTime = state.SessionTime > time ? state.SessionTime : time;
        _sessionTimeAt = now;
    }
}
