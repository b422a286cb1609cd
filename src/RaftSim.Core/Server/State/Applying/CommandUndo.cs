using System.Buffers;

namespace RaftSim.Server;

/// <summary>
/// The executor's part in undoing a failed command: it keeps the initial state, and replays the entries that the server reads
/// from its log.
/// </summary>
internal sealed class CommandUndo(StateMachineRunner runner)
{
    /// <summary>The size up to which the state of a new state machine is kept, for a server without a snapshot.</summary>
    public const int InitialStateBytesMax = 1 << 20;

    private readonly SessionMachine _machine = runner.Machine;
    private byte[]? _initialState;
    private bool _hasBegun;
    private string? _error;
    private RunningChecksum _checksumBefore;

    /// <summary>Why no command of this kind of state machine can be undone; <see langword="null"/> if they can.</summary>
    public string? Obstacle { get; private set; } =
        runner.Machine.Inner is IDiskStateMachine ? $"the changes of an {nameof(IDiskStateMachine)} cannot be undone" : null;

    /// <summary>Whether a state machine is of a kind whose commands can throw, and may then be undone.</summary>
    public static bool IsPossibleFor(IStateMachine? machine) => machine is not (null or IDiskStateMachine or NoStateMachine);

    /// <summary>Saves the initial state before the first entry, unless a snapshot has replaced it.</summary>
    public void BeforeApply()
    {
        if (!_hasBegun && IsPossibleFor(_machine.Inner))
        {
            _hasBegun = true;
            SaveInitialState();
        }
    }

    /// <summary>Records a step that was executed. Once a snapshot has replaced the state, every undo begins with one.</summary>
    public void Record(in SnapshotOp op)
    {
        if (op.Kind == SnapshotOpKind.CommitRestore)
        {
            _hasBegun = true;
            _initialState = null;
        }
    }

    /// <summary>Prepares the half-changed state for a restore, and returns what to report.</summary>
    public ApplyFailure Begin(ApplyFailure failure)
    {
        _checksumBefore = _machine.Checksums.Running;
        _machine.PrepareUndo();
        runner.EndOperatorRestore();
        return failure with { HasInitialState = _initialState is not null };
    }

    /// <summary>Executes a part of the replay. Returns why the state cannot be rebuilt, or an empty string.</summary>
    public string Replay(ReplayJob job)
    {
        // The next parts are queued already, and must not build on a wrong state.
        _error ??= TryReplay(job);
        if (_error is not null)
        {
            _machine.Replay?.AfterFailedUndo();
            return _error;
        }

        _machine.Checksums.IsPaused = !job.IsLast;
        return "";
    }

    private string? TryReplay(ReplayJob job)
    {
        try
        {
            if (job.RestoresInitialState)
            {
                using ISnapshotSink sink = _machine.BeginRestore();
                sink.Write(_initialState);
                _machine.Commit(sink, new(0, SnapshotOpKind.CommitRestore) { Reason = RestoreReason.Undo });
            }

            foreach (ref readonly AppliedEntry entry in job.Entries.Span)
            {
                runner.Apply(entry);
            }
        }
        catch (Exception e) when (runner.IsFailure(e))
        {
            return StateMachineRunner.DescribeFailure(e);
        }

        return job.IsLast && HasOtherResults() ? "the commands before it have returned other results" : null;
    }

    // This finds a state machine whose restore keeps a part of the former state.
    private bool HasOtherResults() =>
        _machine.Checksums.Running.Since == _checksumBefore.Since && _machine.Checksums.Running.Sum != _checksumBefore.Sum;

    private void SaveInitialState()
    {
        try
        {
            using ISnapshotSource? source = _machine.Capture();
            if (source is null)
            {
                Obstacle = $"{_machine.Inner.GetType().Name} does not support snapshots";
                return;
            }

            ArrayBufferWriter<byte> state = new();
            while (state.WrittenCount <= InitialStateBytesMax
                && source.Read(state.GetSpan(ItemBufferingSource.ItemBytesMax)) is > 0 and int read)
            {
                state.Advance(read);
            }

            _initialState = state.WrittenCount <= InitialStateBytesMax ? state.WrittenSpan.ToArray() : null;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The first snapshot reports the cause. Until one is stored, an exception in Apply stops the server.
        }
    }
}
