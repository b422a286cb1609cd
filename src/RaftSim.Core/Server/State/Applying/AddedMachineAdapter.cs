using System.Buffers;
using System.Text;

namespace RaftSim.Server;

// The risks, and why each is safe:
// 1. Replicas diverge while some have no state machine. Until a command has required a version, the state machine gets no
//    command, gets no Wake call, and has an empty snapshot. Every command that it gets requires a version, which CommandGate
//    guards.
// 2. Servers disagree on whether it is in use. That follows from the log and the snapshot alone, and is never reverted.
// 3. A server is downgraded to an old release, ignores the commands, and passes on an empty state. Every release stops at a
//    command or snapshot that requires a higher version, or cannot read it.

/// <summary>
/// Adapts a state machine that was added in an upgrade (<see cref="IStateMachine.IsAddedLater"/>): it behaves like
/// <see cref="NoStateMachine"/> until the cluster has used it. No other class reads that property.
/// </summary>
internal sealed class AddedMachineAdapter
{
    private readonly IStateMachine _machine;

    // The state that is loaded for an empty snapshot.
    private readonly ReadOnlyMemory<byte> _initialState;

    /// <summary>Throws <see cref="ArgumentException"/> if the state machine cannot be added.</summary>
    /// <param name="machine">A new state machine.</param>
    private AddedMachineAdapter(IStateMachine machine)
    {
        _machine = machine;
        string? problem = machine switch
        {
            IDiskStateMachine => "must keep its state in memory",
            { CodeVersion: < 1 } => $"must have a {nameof(machine.CodeVersion)} of at least 1",
            _ => null,
        };
        if (problem is not null || SaveInitialState(machine) is not { } state)
        {
            problem ??= "must support snapshots";
            throw new ArgumentException(
                $"{machine.GetType().Name} has {nameof(machine.IsAddedLater)}, so it {problem}", nameof(machine));
        }

        _initialState = state;
    }

    /// <summary>Whether the state machine has received a command or a state.</summary>
    public bool IsUsed { get; set; }

    /// <summary>Returns the adapter for a state machine; <see langword="null"/> if it was not added later.</summary>
    public static AddedMachineAdapter? Of(IStateMachine machine) => VersionMin(machine) > 0 ? new(machine) : null;

    /// <summary>Returns the state machine that the cluster uses from its first entry on, if there is one.</summary>
    public static IStateMachine? UsedFromStart(IStateMachine? machine) =>
        machine is NoStateMachine || VersionMin(machine) > 0 ? null : machine;

    /// <summary>Returns the version that every command of a state machine requires.</summary>
    public static int VersionMin(IStateMachine? machine) => machine is { IsAddedLater: true } ? 1 : 0;

    /// <summary>
    /// Returns whether an entry is a command that predates the state machine, and so belongs to another program.
    /// </summary>
    public static bool IsForeign(IStateMachine? machine, in AppliedEntry entry) =>
        !entry.RequiresVersion && VersionMin(machine) > 0 && SessionMachine.IsForMachine(entry, default);

    /// <summary>Returns whether a request needs a state machine that a leader of an older version lacks.</summary>
    public static bool IsNeededBy(IStateMachine? machine, ServerRequest request) => VersionMin(machine) > 0 && request switch
    {
        ProposeRequest or QueryRequest => true,
        RestoreSnapshotRequest { Step.Verb: RestoreVerb.Begin } begin =>
            begin.Payload.Span.SequenceEqual(Encoding.UTF8.GetBytes(machine!.SnapshotName)),
        _ => false,
    };

    /// <summary>Returns the rejection of a request for the state machine, while a server may lack it.</summary>
    /// <param name="machine">The state machine.</param>
    /// <param name="remedy">What an operator must do.</param>
    public static ErrorReply Rejection(IStateMachine machine, string remedy) => new(
        ServerErrorKind.Refused, $"{machine.SnapshotName} cannot be used until every server has this state machine: {remedy}")
    {
        Reason = ReasonCode.CommandRefused,
        AwaitsUpgrade = true,
    };

    /// <summary>Begins a restore that also accepts an empty snapshot.</summary>
    public ISnapshotSink BeginRestore() => new Sink(this, _machine.BeginRestore());

    private static ReadOnlyMemory<byte>? SaveInitialState(IStateMachine machine)
    {
        try
        {
            using ISnapshotSource? source = machine.Capture();
            return source is null ? default(ReadOnlyMemory<byte>?) : ReadAll(source);
        }
        catch (LossySnapshotException) when (machine is SimpleStateMachine simple)
        {
            // This state contains no write, and refusing to start would strand those in the log.
            return simple.SaveToBytes();
        }
    }

    private static ReadOnlyMemory<byte> ReadAll(ISnapshotSource source)
    {
        ArrayBufferWriter<byte> state = new();
        while (source.Read(state.GetSpan(ItemBufferingSource.ItemBytesMax)) is > 0 and int read)
        {
            state.Advance(read);
        }

        return state.WrittenMemory;
    }

    private sealed class Sink(AddedMachineAdapter adapter, ISnapshotSink inner) : ISelfVerifyingSink
    {
        private bool _hasState;
        private bool _isWritten;

        public void Write(ReadOnlySpan<byte> bytes)
        {
            _isWritten = true;
            _hasState = true;
            inner.Write(bytes);
        }

        public void Verify()
        {
            WriteInitialStateIfEmpty();
            inner.Verify();
        }

        public void Commit()
        {
            WriteInitialStateIfEmpty();
            ISelfVerifyingSink.PrepareCommit(inner);
            inner.Commit();
            adapter.IsUsed |= _hasState;
        }

        public void Dispose() => inner.Dispose();

        private void WriteInitialStateIfEmpty()
        {
            if (!_isWritten)
            {
                _isWritten = true;
                inner.Write(adapter._initialState.Span);
            }

            // This version has saved that state, whichever has written the manifest.
            if (!_hasState && adapter._machine is SimpleStateMachine simple)
            {
                simple.TypesOfSnapshot = "";
            }
        }
    }
}
