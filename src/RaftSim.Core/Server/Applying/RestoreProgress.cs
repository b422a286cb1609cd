using System.Text;

namespace RaftSim.Server;

/// <summary>
/// Follows an operator's restore through the log, and holds the verdict of this server's state machine on the saved state.
/// </summary>
internal sealed class RestoreProgress(ThisServer self, Reporter events, ReplicatedState replicated)
{
    // The verdict of this server's own state machine on a restore, after all its parts are written. A caller on another
    // server may hear the verdict of that server's state machine first, and then ask for the commit too early.
    // A verdict is about a number of parts: it says nothing about a state to which more were written.
    private ((LogIndex Restore, ulong Parts) State, LogIndex Index) _verifying;
    private (LogIndex Restore, ulong Parts) _verified;
    private string? _problem;

    /// <summary>The restore that is under way; <see langword="null"/> for none.</summary>
    public LogRestore? Current => replicated.Restoring;

    /// <summary>Whether the state machine is checking the saved state.</summary>
    public bool IsVerifying => _verifying.Index > LogIndex.Zero;

    /// <summary>How many restores were committed since the start.</summary>
    public int Completed { get; private set; }

    /// <summary>The answer to a step of a restore that is no longer under way.</summary>
    public ErrorReply Gone => new(ServerErrorKind.Refused, Current?.Problem
        ?? "the restore was aborted, because leadership changed, another restore began or it paused for too long");

    /// <summary>Whether the named restore is under way.</summary>
    public bool IsOpen(LogIndex restore) => Current?.Name == restore;

    /// <summary>
    /// Whether the state machine has accepted the saved state. If not, <paramref name="refusal"/> is the reason, or
    /// <see langword="null"/> while the verdict is still to come.
    /// </summary>
    public bool IsVerified(LogIndex restore, ulong parts, out ErrorReply? refusal)
    {
        refusal = null;
        if ((restore, parts) == _verified)
        {
            return true;
        }

        if (!IsOpen(restore))
        {
            refusal = Gone;
        }
        else if (_problem is not null)
        {
            refusal = new ErrorReply(ServerErrorKind.Refused, _problem);
        }
        else if (_verifying.State != (restore, parts))
        {
            // A new leader may not know yet that the check was committed. Its first entry drops the restore anyway.
            refusal = Current!.Term < self.Raft.Term
                ? Gone
                : new ErrorReply(ServerErrorKind.Refused, $"restore {restore} was not verified");
        }

        return false;
    }

    /// <summary>Records a committed step.</summary>
    public void NoteStep(RestoreCommand command, LogIndex index)
    {
        if (command.Step.Verb == RestoreVerb.Verify)
        {
            // The state machine may refuse a state that it has accepted before, so only the latest check counts.
            _verifying = ((command.Step.Restore, command.Step.Number), index);
            _verified = default;
            _problem = null;
        }
        else if (command.Step.Verb == RestoreVerb.Commit)
        {
            NoteCompleted(index);
        }
    }

    /// <summary>Looks for the verdict among the results of the state machine.</summary>
    public void NoteApplied(LogIndex through, IReadOnlyList<ApplyResult> results)
    {
        if (!IsVerifying || _verifying.Index > through)
        {
            return;
        }

        foreach (ApplyResult result in results)
        {
            if (result.Index == _verifying.Index)
            {
                bool isRefused = result.Outcome == ApplyOutcome.RestoreRefused;
                _verified = isRefused ? _verified : _verifying.State;
                _problem = isRefused ? Encoding.UTF8.GetString(result.Result.Span) : null;
            }
        }

        _verifying = default;
    }

    /// <summary>Reports that the restore has ended without effect.</summary>
    public void ReportDropped(string reason) => events.Raise(
        ServerEventKind.Snapshot,
        new(EventAction.RestoreState, EventPhase.Dropped),
        $"an unfinished restore was aborted: {reason}");

    private void NoteCompleted(LogIndex index)
    {
        Completed++;
        if (index > self.RecoveredThrough)
        {
            events.Raise(ServerEventKind.Snapshot, new(EventAction.RestoreState, EventPhase.Done),
                $"the replicated state was replaced by a saved one at index {index}");
        }
    }
}
