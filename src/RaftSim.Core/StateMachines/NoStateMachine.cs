using System.Buffers;

namespace RaftSim.Server;

/// <summary>
/// The null state machine, used by a server that has none: commands change nothing, and snapshots are empty. Use it to simulate
/// the upgrade to a state machine with <see cref="IStateMachine.IsAddedLater"/>.
/// </summary>
public sealed class NoStateMachine : IStateMachine
{
    /// <summary>The name of an empty state in archives.</summary>
    internal const string Name = "no state machine";

    /// <inheritdoc/>
    public void Apply(in AppliedEntry entry, IBufferWriter<byte> result) { }

    /// <inheritdoc/>
    public void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) =>
        throw new NotSupportedException("this server has no state machine");

    /// <inheritdoc/>
    public string SnapshotName => Name;

    /// <inheritdoc/>
    public ISnapshotSource Capture() => new EmptySnapshot();

    /// <inheritdoc/>
    public ISnapshotSink BeginRestore() => new EmptySnapshot();

    private sealed class EmptySnapshot : ISnapshotSource, ISnapshotSink
    {
        public int Read(Span<byte> buffer) => 0;

        public void Write(ReadOnlySpan<byte> bytes) =>
            throw new NotSupportedException("this server has no state machine, but the snapshot contains the state of one");

        public void Commit() { }

        public void Dispose() { }
    }
}
