using System.Buffers;
using RaftSim.Server;

namespace RaftSim.TestUtilities;

/// <summary>A stateless state machine that calls a test's delegates: to count, echo, throw or block.</summary>
internal sealed class StubStateMachine : IStateMachine
{
    /// <summary>Called for each command. By default, the result is empty.</summary>
    public Action<AppliedEntry, IBufferWriter<byte>>? OnApply { get; init; }

    /// <summary>Called for each query. By default, the result is empty.</summary>
    public Action<ReadOnlyMemory<byte>, IBufferWriter<byte>>? OnQuery { get; init; }

    /// <summary>The size of its snapshots, which contain zeros. By default, it takes none.</summary>
    public int? SnapshotBytes { get; init; }

    public void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => OnApply?.Invoke(entry, result);

    public void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) => OnQuery?.Invoke(query, result);

    public ISnapshotSource? Capture() => SnapshotBytes is { } bytes ? ByteSnapshot.Of(new byte[bytes]) : null;

    public ISnapshotSink BeginRestore() => ByteSnapshot.Into(static state => state.Length, static _ => { });
}
