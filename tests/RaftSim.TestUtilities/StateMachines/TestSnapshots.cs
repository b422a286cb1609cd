using System.Buffers;
using RaftSim.Server;
using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.TestUtilities;

/// <summary>Snapshots that are held in one array.</summary>
internal static class TestSnapshots
{
    extension(ByteSnapshot)
    {
        /// <summary>For <see cref="IStateMachine.BeginRestore"/>: buffers a snapshot, reads it, and replaces the state.</summary>
        /// <typeparam name="TState">The type of the state.</typeparam>
        public static ISnapshotSink Into<TState>(Func<ReadOnlyMemory<byte>, TState> read, Action<TState> replace) =>
            new Sink<TState>(read, replace);
    }

    /// <summary>Captures what a server's snapshot holds; <see langword="null"/> if the state machine has no snapshots.</summary>
    public static ISnapshotSource? Capture(
        this ReplicatedState state, SessionMachine machine, LogIndex configurationIndex, ReadOnlyMemory<byte> configuration)
    {
        using ISnapshotSource? source = machine.Capture();
        if (source is null)
        {
            return null;
        }

        ArrayBufferWriter<byte> bytes = new();
        bytes.Write(SnapshotPrefix.Of(SnapshotMap.Encode(state.CaptureManifest(configurationIndex, configuration, null))));
        while (source.Read(bytes.GetSpan()) is > 0 and int length)
        {
            bytes.Advance(length);
        }

        return ByteSnapshot.Of(bytes.WrittenMemory);
    }

    private sealed class Sink<TState>(Func<ReadOnlyMemory<byte>, TState> read, Action<TState> replace) : ISelfVerifyingSink
    {
        private readonly ArrayBufferWriter<byte> _state = new();

        public void Write(ReadOnlySpan<byte> bytes) => _state.Write(bytes);

        public void Verify() => read(_state.WrittenMemory);

        public void Commit() => replace(read(_state.WrittenMemory));

        public void Dispose() { }
    }
}
