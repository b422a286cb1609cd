using System.Text;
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
    // The verdict of this server's own state machine on a restore, after all its parts are written. A caller on another
    // server may hear the verdict of that server's state machine first, and then ask for the commit too early.
    private (LogIndex Restore, LogIndex Index) _verifying;
    private LogIndex _verifiedRestore;
    private string? _restoreProblem;
    private LogIndex _lastRestoreStep;
    private MonoTime _abandonRestoreAt = MonoTime.Never;

    private void ProposeStep(PendingRequest pending, RestoreSnapshotRequest request, MonoTime now)
    {
        if (request.Step.Verb == RestoreVerb.Begin && IsWaitingForVersions(pending))
        {
            return;
        }

        if (request.Step.Verb == RestoreVerb.Commit && request.Step.Restore != _verifiedRestore)
        {
            if (!IsOpen(request.Step.Restore))
            {
                _callers.Complete(pending, RestoreGone);
            }
            else if (_restoreProblem is { } problem)
            {
                _callers.Complete(pending, new ErrorReply(ServerErrorKind.Refused, problem));
            }
            else if (_verifying.Restore != request.Step.Restore)
            {
                // A new leader may not know yet that the check was committed. Its first entry drops the restore anyway.
                _callers.Complete(pending, _replicated.Restoring!.Term < _self.Raft.Term
                    ? RestoreGone
                    : new ErrorReply(ServerErrorKind.Refused, $"restore {request.Step.Restore} was not verified"));
            }

            return;
        }

        Propose(pending,
            new RestoreCommand(request.Step, request.Payload) { Id = pending.Command, Time = _self.WallTimeAt(now) }, now);
    }

    private void NoteStep(RestoreCommand command, LogIndex index)
    {
        if (command.Step.Verb == RestoreVerb.Verify)
        {
            _verifying = (command.Step.Restore, index);
            _restoreProblem = null;
        }
        else if (command.Step.Verb == RestoreVerb.Commit)
        {
            TellRestored(index);
            TellSettings(_state.ModifyIndex == index);
        }
    }

    private void NoteVerified(IReadOnlyList<ApplyResult> results)
    {
        foreach (ApplyResult result in results)
        {
            if (result.Index == _verifying.Index)
            {
                bool isRefused = result.Outcome == ApplyOutcome.RestoreRefused;
                _verifiedRestore = isRefused ? _verifiedRestore : _verifying.Restore;
                _restoreProblem = isRefused ? Encoding.UTF8.GetString(result.Result.Span) : null;
            }
        }

        _verifying = default;
    }

    private ErrorReply RestoreGone => new(ServerErrorKind.Refused, _replicated.Restoring?.Problem
        ?? "the restore was dropped, because leadership changed, another restore began or it paused for too long");

    // The state machine has kept the parts written so far, so it must drop them, too.
    private void DropRestoreBefore(Term term, LogIndex index)
    {
        if (_replicated.TryDropRestoreBefore(term))
        {
            _forStateMachine.Add(new AppliedEntry(index, term, default, default, default) { Restore = new(RestoreVerb.Abandon) });
            TellDropped("another term has begun");
        }
    }

    private void TellDropped(string reason) => _events.Raise(
        ServerEventKind.Snapshot,
        new(EventAction.RestoreState, EventPhase.Dropped),
        $"an unfinished restore was dropped: {reason}");

    private void TellRestored(LogIndex index)
    {
        // A snapshot is due, because the log now contains the whole state once more, and so does the memory.
        _isSnapshotWanted = true;
        if (index > _self.RecoveredThrough)
        {
            _events.Raise(ServerEventKind.Snapshot, new(EventAction.RestoreState, EventPhase.Done),
                $"the replicated state was replaced by a saved one at index {index}");
        }
    }

    // Drops an idle restore, on the leader. A caller that has gone away must not prevent the compaction of the log.
    private bool AbandonIdleRestore(MonoTime now)
    {
        if (_replicated.Restoring is not { } restore)
        {
            _abandonRestoreAt = MonoTime.Never;
            return false;
        }

        if (_lastRestoreStep != restore.LastStep || _abandonRestoreAt == MonoTime.Never || _verifying.Index > LogIndex.Zero)
        {
            _lastRestoreStep = restore.LastStep;
            _abandonRestoreAt = now + _operatorPatience;
        }

        if (now < _abandonRestoreAt)
        {
            return false;
        }

        _abandonRestoreAt = now + _operatorPatience;
        TellDropped("it paused for too long");
        RestoreCommand abandon = new(new RestoreStep(RestoreVerb.Abandon, restore.Name), default)
        {
            Id = _identities.NextCommand(_self.Id),
            Time = _self.WallTimeAt(now),
        };
        return _self.Raft.Propose([new Proposal(WireCodec.EncodeCommand(abandon))], now).IsAccepted;
    }
}
