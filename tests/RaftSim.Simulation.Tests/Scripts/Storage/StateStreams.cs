using System.Text;
using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Simulation.Directories;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Uses the replicated state and its runner without a server, as other engines and the check of an archive do. It also covers
/// what ends a real server's process: a stop in the middle of snapshots, and a state machine that fails to store its state.
/// </summary>
internal sealed class StateStreams(Prng random)
{
    private static StateCheckpoint Checkpoint =>
        new(new(1, 1), new(1, 2), new(new(1), new(1)), new(default, default, null, default, default, default));

    public void Run()
    {
        byte[] saved = Save();
        Restore(saved);
        Assert.Throws<InvariantException>(() => Restore(saved[..random.Within(0, 8)]));
        using ReplicatedStateSink corrupt = new ReplicatedState().BeginRestore(new(new ProbedMachine()));
        Assert.Throws<InvariantException>(() => corrupt.Write([255, 255, 255, 255]));
        Assert.True(new ReplicatedState().Capture(new(new ProbedMachine { TakesNone = true }), default, default) is null,
            "a state machine without snapshots is captured");
        Close(null);
        Close(random.OneOf(MachineCall.Release, MachineCall.Close));
        FailToStore(MachineCall.Persist, SnapshotOpKind.Persist);
        FailToStore(MachineCall.Commit, SnapshotOpKind.CommitRestore);
        SyncDirectory();
    }

    private static StateMachineRunner OpenOnDisk(
        ProbedMachine probe, TallyStateDirectory files, Action<string>? syncDirectory = null)
    {
        StateMachineRunner runner = new(new(new ProbedDiskMachine(probe, files))) { SyncDirectory = syncDirectory };
        runner.CarryOut(new(1, SnapshotOpKind.Open));
        return runner;
    }

    private static TallyStateDirectory NewFiles() => new(static () => Duration.Zero);

    // Fills a new sink with the runner's own state.
    private static void BeginRestore(StateMachineRunner runner)
    {
        byte[] buffer = new byte[2 * ProbedMachine.StateBytes];
        runner.CarryOut(new(2, SnapshotOpKind.Capture));
        int length = runner.CarryOut(new(2, SnapshotOpKind.Read, Buffer: buffer))!.Length;
        runner.CarryOut(new(3, SnapshotOpKind.BeginRestore));
        runner.CarryOut(new(3, SnapshotOpKind.Restore, Buffer: buffer.AsMemory(0, length)));
    }

    // A new capture or restore replaces the one before. At a stop, everything is disposed once.
    private static void Close(MachineCall? failing)
    {
        ProbedMachine probe = new();
        StateMachineRunner runner = OpenOnDisk(probe, NewFiles());
        AppliedEntry begin = new(new(1), new(1), default, default, Encoding.UTF8.GetBytes(nameof(ProbedDiskMachine)))
        {
            Restore = new(RestoreVerb.Begin),
        };
        for (ulong copy = 4; copy < 6; copy++)
        {
            BeginRestore(runner);
            runner.CarryOut(new(copy, SnapshotOpKind.CaptureCopy));
            runner.Apply(begin);
        }

        Assert.True(probe.OpenParts == 5, $"{probe.OpenParts} sources and sinks are open instead of 5");
        probe.FailsAt = failing;
        if (failing is null)
        {
            runner.Close();
            runner.Close();
        }
        else
        {
            Assert.Throws<InvariantException>(runner.Close);
        }

        Assert.True(probe.Count(MachineCall.Close) == 1 && (probe.OpenParts == 0 || failing == MachineCall.Release),
            "a stop does not dispose everything once");
    }

    private static void FailToStore(MachineCall call, SnapshotOpKind step)
    {
        StateMachineRunner runner = OpenOnDisk(new() { FailsAt = call }, NewFiles());
        BeginRestore(runner);
        Assert.Throws<InvariantException>(() => runner.CarryOut(new(3, step) { Checkpoint = Checkpoint }));
    }

    // A state machine may rename files, so its directory is synced whenever it may have stored a state.
    private static void SyncDirectory()
    {
        int syncs = 0;
        TallyStateDirectory files = NewFiles();
        StateMachineRunner runner = OpenOnDisk(new(), files, _ => syncs++);
        BeginRestore(runner);
        runner.CarryOut(new(3, SnapshotOpKind.CommitRestore) { Checkpoint = Checkpoint });
        runner.CarryOut(new(4, SnapshotOpKind.Persist) { Checkpoint = Checkpoint });
        OpenOnDisk(new(), files, _ => syncs++);
        Assert.True(syncs == 3, $"a restore, a checkpoint and a start sync the directory {syncs} times");
    }

    // The state has settings from index 1, and one command.
    private byte[] Save()
    {
        ReplicatedState state = new();
        ProbedMachine probe = new();
        SessionMachine machine = new(probe);
        SetAutopilotCommand settings = new(AutopilotConfig.Default, null) { Id = default, Time = default };
        state.Apply(settings, new(1), new(1), out _);
        state.Apply(new UserCommand(default) { Id = default, Time = default }, new(2), new(1), out AppliedEntry entry);
        machine.Apply(entry);
        List<byte> saved = [];
        using (ISnapshotSource source = state.Capture(machine, default, default)!)
        {
            byte[] buffer = new byte[random.Within(1, 40)];
            while (source.Read(buffer) is > 0 and int read)
            {
                saved.AddRange(buffer.AsSpan(0, read));
                Assert.True(saved.Count < 2 * ProbedMachine.StateBytes, "a captured state does not end");
            }
        }

        Assert.True(probe.OpenParts == 0, "a source is not disposed");
        return [.. saved];
    }

    private void Restore(byte[] saved)
    {
        ReplicatedState state = new();
        ProbedMachine probe = new();
        using (ReplicatedStateSink restore = state.BeginRestore(new(probe)))
        {
            foreach (byte[] piece in saved.Chunk(random.OneOf(1, 7, 100)))
            {
                restore.Write(piece);
            }

            Assert.True(state.Cluster.Autopilot is null && probe.Commands == 0, "a state changes before the commit");
            restore.Commit();
            Assert.True(restore.Manifest?.ModifyIndex.Value == 1, "the manifest of a restored state is not shown");
        }

        Assert.True((state.Cluster.Autopilot, probe.Commands, probe.OpenParts) == (AutopilotConfig.Default, 1, 0),
            "a restored state differs from the saved one, or its sink is not disposed");
    }
}
