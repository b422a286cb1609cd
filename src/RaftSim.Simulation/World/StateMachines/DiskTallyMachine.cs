using System.Buffers;
using RaftSim.Server;
using RaftSim.Simulation.Directories;

namespace RaftSim.Simulation;

/// <summary>A <see cref="TallyMachine"/> that keeps its state in simulated files.</summary>
/// <param name="syncDelay">How long it takes to sync in the background; zero if <see cref="Persist"/> syncs.</param>
/// <param name="features">The optional features that it uses.</param>
internal sealed class DiskTallyMachine(Duration syncDelay, TallyFeatures features = TallyFeatures.None) : IDiskStateMachine
{
    public TallyMachine Tally { get; } = new() { Services = new(features) };

    /// <summary>The world sets it before the server starts.</summary>
    public TallyStateDirectory StateDirectory { get; set; } = null!;

    public Duration SyncDelay { get; } = syncDelay;

    public LogIndex? DurableIndex => SyncDelay > Duration.Zero ? StateDirectory.DurableIndex : null;

    public string SnapshotName => nameof(TallyMachine);

    public TimeSpan? WakeAt => Machine.WakeAt;

    private IStateMachine Machine => Tally;

    public void Wake(in AppliedEntry entry) => Machine.Wake(entry);

    public void ValidateCommand(ReadOnlyMemory<byte> command) => Machine.ValidateCommand(command);

    public ulong? GetStateChecksum() => Machine.GetStateChecksum();

    public Action<IBufferWriter<byte>>? BeginQuery(ReadOnlyMemory<byte> query) => Machine.BeginQuery(query);

    public byte[]? Open(string folder)
    {
        if (StateDirectory.Last is { } stored)
        {
            using ISnapshotSink sink = Tally.BeginRestore();
            sink.Write(stored.State);
            sink.Commit();
        }

        return StateDirectory.Last?.Checkpoint;
    }

    public void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => Tally.Apply(entry, result);

    public void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) => Tally.Query(query, result);

    public void Persist(LogIndex index, byte[] checkpoint) => Write(index, checkpoint, SyncDelay);

    public ISnapshotSource Capture() => Tally.Capture();

    public IDiskSnapshotSink BeginRestore() => new Sink(this, Tally.BeginRestore());

    public void Dispose() { }

    private void Write(LogIndex index, byte[] checkpoint, Duration delay)
    {
        using ISnapshotSource source = Tally.Capture();
        byte[] state = new byte[Tally.Services.SavedBytes + TallyMachine.StateBytes];
        source.Read(state);
        StateDirectory.Write(index, state, checkpoint, delay);
    }

    private sealed class Sink(DiskTallyMachine machine, ISnapshotSink inner) : IDiskSnapshotSink
    {
        public void Write(ReadOnlySpan<byte> bytes) => inner.Write(bytes);

        public void Verify() => inner.Verify();

        public void Commit(byte[] checkpoint)
        {
            inner.Commit();
            machine.Write(machine.StateDirectory.Last?.Index ?? LogIndex.Zero, checkpoint, Duration.Zero);
        }

        public void Dispose() => inner.Dispose();
    }
}
