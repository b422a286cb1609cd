using System.Buffers;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>Takes the place of a missing state machine; commands change nothing.</summary>
internal sealed class NoStateMachine : IStateMachine
{
    /// <inheritdoc/>
    public void Apply(in AppliedEntry entry, IBufferWriter<byte> result) { }

    /// <inheritdoc/>
    public void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) =>
        throw new NotSupportedException("this server has no state machine");

    /// <inheritdoc/>
    public string SnapshotName => "no state machine";

    /// <inheritdoc/>
    public ISnapshotSource Capture() => new Nothing();

    /// <inheritdoc/>
    public ISnapshotSink BeginRestore() => new Nothing();

    private sealed class Nothing : ISnapshotSource, ISnapshotSink
    {
        public int Read(Span<byte> buffer) => 0;

        public void Write(ReadOnlySpan<byte> bytes) =>
            throw new NotSupportedException("this server has no state machine, but the snapshot contains the state of one");

        public void Commit() { }

        public void Dispose() { }
    }
}
