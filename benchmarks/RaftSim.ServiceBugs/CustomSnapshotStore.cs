using System.Buffers;
using RaftSim.Server;

namespace RaftSim.ServiceBugs;

/// <summary>A store that replaces the snapshots of its base class, as one with a large state would.</summary>
internal sealed class CustomSnapshotStore(Bug bug, int version) : Store(bug, version), IStateMachine
{
    public ISnapshotSource Capture()
    {
        Lazy<MemoryStream> saved = new(() => new(Serializer.ToBytes(State)));
        if (Bug != Bug.SnapshotSharesState)
        {
            // Serializes now, before later commands change the state.
            _ = saved.Value;
        }

        return new Source(saved);
    }

    public ISnapshotSink BeginRestore()
    {
        if (Bug == Bug.RestoreClearsEarly)
        {
            State = new();
        }

        return new Sink(Replace);
    }

    private void Replace(ReadOnlyMemory<byte> snapshot)
    {
        StoreState loaded = Serializer.Read<StoreState>(snapshot);
        foreach ((string key, string value) in Bug == Bug.LoadKeepsOldState ? State.Values : [])
        {
            loaded.Values.TryAdd(key, value);
        }

        State = loaded;
    }

    private sealed class Source(Lazy<MemoryStream> saved) : ISnapshotSource
    {
        public int Read(Span<byte> buffer) => saved.Value.Read(buffer);

        public void Dispose()
        {
        }
    }

    private sealed class Sink(Action<ReadOnlyMemory<byte>> replace) : ISnapshotSink
    {
        private readonly ArrayBufferWriter<byte> _bytes = new();

        public void Write(ReadOnlySpan<byte> bytes) => _bytes.Write(bytes);

        public void Commit() => replace(_bytes.WrittenMemory);

        public void Dispose()
        {
        }
    }
}
