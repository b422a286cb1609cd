using System.Text;

namespace RaftSim.Server;

/// <summary>Applies the steps of an operator's restore to the state machine, on the thread that applies commands.</summary>
/// <param name="machine">The user's state machine.</param>
/// <param name="disk">Stores the state, if it is on disk.</param>
/// <param name="isAddedLater">Whether the state machine also accepts a state that was saved before it was added.</param>
/// <param name="createSink">Returns a new sink for the saved state.</param>
internal sealed class StateMachineRestore(
    IStateMachine machine, DiskMachine? disk, bool isAddedLater, Func<SessionSink> createSink)
{
    private SessionSink? _sink;

    // Why the state machine cannot accept the state.
    private string? _error;

    /// <summary>Applies the step of a committed entry.</summary>
    public ApplyResult Apply(in AppliedEntry entry, RestoreStep step)
    {
        (machine as SimpleStateMachine)?.TypesOfSnapshot = step.StateTypes;
        switch (step.Verb)
        {
            case RestoreVerb.Begin:
                End()?.Dispose();
                _sink = createSink();
                string name = Encoding.UTF8.GetString(entry.Payload.Span);
                bool predatesMachine = isAddedLater && name is NoStateMachine.Name;
                if (!string.Equals(name, machine.SnapshotName, StringComparison.Ordinal) && !predatesMachine)
                {
                    return Refusal(entry.Index, $"the state belongs to {name}, but this cluster runs {machine.SnapshotName}");
                }

                break;
            case RestoreVerb.Abandon:
                End()?.Dispose();
                break;
            case RestoreVerb.Commit:
                Invariant.Require(_error is null && _sink is not null, _error ?? "a restore must be in progress");
                _sink.Commit(disk, entry.Checkpoint);
                End()!.Dispose();
                machine.Restored(entry.Index + entry.RestoreIndexOffset, RestoreReason.Operator);
                break;
            case RestoreVerb.Write or RestoreVerb.Verify when _error is not null:
                return Refusal(entry.Index, _error);
            case RestoreVerb.Write:
                _sink!.Write(entry.Payload.Span);
                break;
            default:
                _sink!.Verify();
                break;
        }

        return new ApplyResult(entry.Index, default);
    }

    /// <summary>
    /// Records that the state machine cannot accept a step before the commit. The leader then refuses the restore.
    /// If it is committed anyway, this server stops.
    /// </summary>
    public ApplyResult Reject(LogIndex index, string error)
    {
        _error ??= error;
        return Refusal(index, _error);
    }

    /// <summary>Detaches the sink, with the data received so far. The caller must dispose the returned object.</summary>
    public IDisposable? TakeSink()
    {
        ISnapshotSink? taken = _sink;
        _sink = null;
        return taken;
    }

    /// <summary>Ends the restore in progress, if any. The caller must dispose the returned object.</summary>
    public IDisposable? End()
    {
        _error = null;
        return TakeSink();
    }

    private static ApplyResult Refusal(LogIndex index, string error) =>
        new(index, Encoding.UTF8.GetBytes(error), ApplyOutcome.RestoreRefused);
}
