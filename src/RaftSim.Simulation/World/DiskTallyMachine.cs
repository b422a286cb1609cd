using System.Buffers;
using RaftSim.Server;
using RaftSim.Simulation.Folders;

namespace RaftSim.Simulation;

/// <summary>A <see cref="TallyMachine"/> that keeps its state in simulated files.</summary>
/// <param name="syncDelay">How long it takes to sync in the background; zero if <see cref="Persist"/> syncs.</param>
internal sealed class DiskTallyMachine(Duration syncDelay) : IDiskStateMachine
{
    private readonly TallyMachine _tally = new() { Publishes = true };

    /// <summary>The world sets it before the server starts.</summary>
    public TallyFolder Folder { get; set; } = null!;

    public Duration SyncDelay { get; } = syncDelay;

    public LogIndex? DurableIndex => SyncDelay > Duration.Zero ? Folder.DurableIndex : null;

    public string SnapshotName => nameof(TallyMachine);

    public byte[]? Open(string folder)
    {
        if (Folder.Last is { } stored)
        {
            using ISnapshotSink sink = _tally.BeginRestore();
            sink.Write(stored.State);
            sink.Commit();
        }

        return Folder.Last?.Checkpoint;
    }

    public void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => _tally.Apply(entry, result);

    public void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) => _tally.Query(query, result);

    public void Persist(LogIndex index, byte[] checkpoint) => Write(index, checkpoint, SyncDelay);

    public ISnapshotSource Capture() => _tally.Capture();

    public IDiskSnapshotSink BeginRestore() => new Sink(this, _tally.BeginRestore());

    public void Dispose() { }

    private void Write(LogIndex index, byte[] checkpoint, Duration delay)
    {
        using ISnapshotSource source = _tally.Capture();
        byte[] state = new byte[TallyMachine.StateBytes];
        source.Read(state);
        Folder.Write(index, state, checkpoint, delay);
    }

    private sealed class Sink(DiskTallyMachine machine, ISnapshotSink inner) : IDiskSnapshotSink
    {
        public void Write(ReadOnlySpan<byte> bytes) => inner.Write(bytes);

        public void Verify() => inner.Verify();

        public void Commit(byte[] checkpoint)
        {
            inner.Commit();
            machine.Write(machine.Folder.Last?.Index ?? LogIndex.Zero, checkpoint, Duration.Zero);
        }

        public void Dispose() => inner.Dispose();
    }
}
