using System.Buffers;

namespace RaftSim.Server;

/// <summary>
/// The apply stage's part in undoing a command for which Apply has thrown. It holds all later work, and executes the steps of
/// the <see cref="StateRebuilder"/>. Used on the thread that applies commands.
/// </summary>
internal sealed class CommandUndo(SessionMachine machine)
{
    /// <summary>The size up to which the state of a new state machine is kept, for a server without a snapshot.</summary>
    public const int InitialStateBytesMax = 1 << 20;

    // The work that has arrived since the failure, as calls that submit it again. Null while the stage works.
    private List<Action<IApplyStage>>? _held;
    private byte[]? _initialState;
    private bool _hasBegun;
    private RunningChecksum _checksumBefore;

    /// <summary>Why no command of this kind of state machine can be undone; <see langword="null"/> if they can.</summary>
    public string? Obstacle { get; private set; } =
        machine.Inner is IDiskStateMachine ? $"the changes of an {nameof(IDiskStateMachine)} cannot be undone" : null;

    /// <summary>Whether the state machine is of a kind whose commands can throw, and may then be undone.</summary>
    public bool IsPossible => machine.Inner is not (IDiskStateMachine or NoStateMachine);

    public bool HasInitialState => _initialState is not null;

    /// <summary>Whether work must be passed to one of the Hold methods, instead of being executed.</summary>
    public bool IsHolding => _held is not null;

    /// <summary>Saves the initial state before the first entry, unless a snapshot has replaced it.</summary>
    public void BeforeApply()
    {
        if (!_hasBegun && IsPossible)
        {
            _hasBegun = true;
            SaveInitialState();
        }
    }

    /// <summary>Records that the state comes from a stored snapshot.</summary>
    public void RecordRestored()
    {
        _hasBegun = true;
        _initialState = null;
    }

    /// <summary>Begins to hold work, because the state is half changed.</summary>
    public void Suspend()
    {
        _held = [];
        _checksumBefore = machine.Checksums.Running;
        machine.BeginUndo();
    }

    public void Hold(ReadOnlyMemory<AppliedEntry> entries, LogIndex through) =>
        _held!.Add(stage => stage.Submit(entries, through));

    public void Hold(ulong number, QueryRequest query) => _held!.Add(stage => stage.Query(number, query));

    /// <summary>Holds a step, unless it does not depend on the current state. Returns whether it did.</summary>
    public bool TryHold(SnapshotOp op)
    {
        if (_held is null || op.Kind is SnapshotOpKind.Read or SnapshotOpKind.TakeHeld)
        {
            return false;
        }

        _held.Add(stage => stage.Submit(op));
        return true;
    }

    /// <summary>Executes a step of rebuilding the state.</summary>
    public SnapshotOpResult Step(in SnapshotOp op, StateMachineRunner runner)
    {
        switch (op.Kind)
        {
            case SnapshotOpKind.TakeHeld:
                SnapshotOpResult result = new(op.Kind) { Held = _held };
                _held = null;
                return result;
            case SnapshotOpKind.RestoreInitial:
                using (ISnapshotSink sink = machine.BeginRestore())
                {
                    sink.Write(_initialState);
                    machine.Commit(sink, op);
                }

                break;
            case SnapshotOpKind.Replay:
                foreach (ref readonly AppliedEntry entry in op.Entries.Span)
                {
                    runner.Apply(entry);
                }

                break;
            default:
                machine.Checksums.IsPaused = false;
                return new(op.Kind, Error: HasOtherResults() ? "the commands before it have returned other results" : "");
        }

        return new(op.Kind);
    }

    // This finds a state machine whose restore keeps a part of the former state.
    private bool HasOtherResults() =>
        machine.Checksums.Running.Since == _checksumBefore.Since && machine.Checksums.Running.Sum != _checksumBefore.Sum;

    private void SaveInitialState()
    {
        try
        {
            using ISnapshotSource? source = machine.Capture();
            if (source is null)
            {
                Obstacle = $"{machine.Inner.GetType().Name} does not support snapshots";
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
