using RaftSim.Raft;
using RaftSim.Wire;

namespace RaftSim.Server;

// Replaces the replicated state with a saved one, for an operator. Each step is a command in the log, and the state
// changes when the last step is applied. So consensus itself works as always: the state changes on every server at the
// same index, or on none. What could break, and why it does not:
// 1. State machine safety, if one server committed a restore and another did not. Only the log decides: the steps, and
//    the term of each (LogRestore). The leader proposes the commit only after its own state machine has accepted the
//    whole state, so a server that cannot accept it is defective and stops.
// 2. A restart or a snapshot in the middle. No server takes a snapshot during a restore, so a server that restarts
//    applies all steps again. If a restore is not continued, its leader drops it, or the first entry of the next leader
//    does. So snapshots continue, and with them the compaction of the log.
// 3. Exactly once: client sessions stay as they are, so a repeated command is not applied again.
// 4. A server of an older version would stop at such a command. So no restore begins while the cluster has one.
public sealed partial class ServerNode
{
    private LogIndex _lastRestoreStep;
    private MonoTime _abandonRestoreAt = MonoTime.Never;

    private void ProposeStep(PendingRequest pending, RestoreSnapshotRequest request, MonoTime now)
    {
        if (request.Step.Verb == RestoreVerb.Begin && _compatibility.IsWaitingForVersions(pending))
        {
            return;
        }

        if (request.Step.Verb == RestoreVerb.Commit
            && !_applier.Restores.IsVerified(request.Step.Restore, out ErrorReply? refusal))
        {
            if (refusal is not null)
            {
                _callers.Complete(pending, refusal);
            }

            return;
        }

        Propose(pending,
            new RestoreCommand(request.Step, request.Payload) { Id = pending.Command, Time = _self.WallTimeAt(now) }, now);
    }

    // Drops an idle restore, on the leader. A caller that has gone away must not prevent the compaction of the log.
    private bool AbandonIdleRestore(MonoTime now)
    {
        if (_applier.Restores.Current is not { } restore)
        {
            _abandonRestoreAt = MonoTime.Never;
            return false;
        }

        if (_lastRestoreStep != restore.LastStep || _abandonRestoreAt == MonoTime.Never || _applier.Restores.IsVerifying)
        {
            _lastRestoreStep = restore.LastStep;
            _abandonRestoreAt = now + StateCopies.OperatorPatience;
        }

        if (now < _abandonRestoreAt)
        {
            return false;
        }

        _abandonRestoreAt = now + StateCopies.OperatorPatience;
        _applier.Restores.ReportDropped("it paused for too long");
        RestoreCommand abandon = new(new RestoreStep(RestoreVerb.Abandon, restore.Name), default)
        {
            Id = _identities.NextCommand(_self.Id),
            Time = _self.WallTimeAt(now),
        };
        return _self.Raft.Propose([new Proposal(WireCodec.EncodeCommand(abandon))], now).IsAccepted;
    }
}
