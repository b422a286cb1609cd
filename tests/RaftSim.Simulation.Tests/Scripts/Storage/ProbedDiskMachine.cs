using System.Buffers;
using RaftSim.Server;
using RaftSim.Simulation.Directories;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>Keeps the state of a <see cref="ProbedMachine"/> in simulated files.</summary>
/// <param name="probe">Has the state, and counts the calls.</param>
/// <param name="files">The files.</param>
/// <param name="syncDelay">How long it takes to sync in the background; zero if <see cref="Persist"/> syncs.</param>
internal sealed class ProbedDiskMachine(
    ProbedMachine probe, TallyStateDirectory files, Duration syncDelay = default) : IDiskStateMachine
{
    public LogIndex? DurableIndex => syncDelay > Duration.Zero ? files.DurableIndex : null;

    public int CodeVersion => probe.CodeVersion;

    public int RequiredVersion(ReadOnlyMemory<byte> command) => probe.RequiredVersion(command);

    public void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => probe.Apply(entry, result);

    public void Restored(LogIndex index, RestoreReason reason) => probe.Restored(index, reason);

    public byte[]? Open(string folder)
    {
        probe.Note(MachineCall.Open);
        probe.State = files.Last?.State ?? probe.State;
        return files.Last?.Checkpoint;
    }

    public void Persist(LogIndex index, byte[] checkpoint)
    {
        probe.Note(MachineCall.Persist);
        files.Write(index, probe.State, checkpoint, syncDelay);
    }

    public ISnapshotSource Capture() => probe.Capture()!;

    public IDiskSnapshotSink BeginRestore() =>
        probe.BeginRestore(checkpoint => files.Write(files.Last?.Index ?? default, probe.State, checkpoint, Duration.Zero));

    public void Dispose() => probe.Note(MachineCall.Close);
}
