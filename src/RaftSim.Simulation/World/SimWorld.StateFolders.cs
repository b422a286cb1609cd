using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Folders;

namespace RaftSim.Simulation;

// State machines that keep their state on disk: their folders, and what a crash leaves of them.
public sealed partial class SimWorld
{
    internal ScratchFolders Scratch { get; } = new();

    /// <summary>Knows how far states are durable; <see langword="null"/> in a world without checkers.</summary>
    internal StatesOnDisk? StatesOnDisk { get; private set; }

    /// <summary>
    /// Disposes every <see cref="IDiskStateMachine"/> of the world, and deletes their temporary folders. The world must not run
    /// after that. Without this call, the folders are deleted when the program ends.
    /// </summary>
    public void CloseStateMachines()
    {
        try
        {
            foreach (SimServer server in _servers.Concat(_copies).Where(static server => server.StateFolder is RealFolder))
            {
                server.Apply?.Close();
            }
        }
        finally
        {
            Scratch.CloseAll();
        }
    }

    /// <summary>Calls <see cref="Run"/> for a caller that needs nothing more of the state machines.</summary>
    internal SimulationResult RunAndClose(Duration duration)
    {
        try
        {
            return Run(duration);
        }
        finally
        {
            CloseStateMachines();
        }
    }

    private void GiveFolder(SimServer server, IStateMachine machine)
    {
        if (machine is DiskTallyMachine tally)
        {
            tally.Folder = (TallyFolder)(server.StateFolder ??= new TallyFolder(() => Now));
        }
        else if (machine is IDiskStateMachine)
        {
            server.StateFolder ??= new RealFolder(Scratch);
        }
    }

    // A server that is about to crash at an operation of its disk does so within the next write of its state machine, if that
    // comes first.
    private IReadOnlyList<ServerInput> CarryOutOnDisk(SimServer server, IDiskStateMachine machine)
    {
        IStateFolder folder = server.StateFolder!;
        bool isDoomed = server.CrashAtIo > 0;
        if (isDoomed)
        {
            folder.Watch();
        }

        IReadOnlyList<ServerInput> reports = server.Apply!.CarryOut();
        if (!server.IsUp)
        {
            return [];
        }

        if (!isDoomed || !folder.TryInterrupt(FolderDraw(server).At(FolderKey.Interruption).Stream()))
        {
            StatesOnDisk?.Survived(server.Number, machine.DurableIndex);
            return reports;
        }

        Say(server, "will not finish the writes of its state machine");
        _faults.Fired(FaultKind.CrashAtIo);
        server.CrashAtIoEffect.Fire();
        Crash(server.Number);
        RestartLater(server);
        return [];
    }

    private void EndStateMachine(SimServer server)
    {
        if (server.Apply is { Machine: IDiskStateMachine } stage)
        {
            server.StateFolder!.End(() => Guard(server, stage.Close), FolderDraw(server).At(FolderKey.End).Stream());
        }
    }

    private void WipeStateFolder(SimServer server)
    {
        server.StateFolder?.Wipe();
        StatesOnDisk?.Wiped(server.Number);
    }

    private void CopyStateFolder(SimServer original, SimServer copy) =>
        copy.StateFolder = original.StateFolder?.Copy(FolderDraw(copy).At(FolderKey.Copy).Stream());

    // Half of these state machines sync in the background, in 10 ms to 2.5 s.
    private static SimOptions WithStateOnDisk(SimOptions options, Draw draw)
    {
        Duration delay = draw.PerMille(SwarmKey.SyncsStateLater, 500)
            ? Duration.Milliseconds(10L << draw.Below(SwarmKey.StateSyncDelay, 9))
            : Duration.Zero;
        return draw.PerMille(SwarmKey.HasStateOnDisk, 200)
            ? options with { StateMachine = () => new DiskTallyMachine(delay) }
            : options;
    }

    private Draw FolderDraw(SimServer server) => Draw.Of(Seed, Concern.StateFolder).At(server.Number).At(server.Incarnation);

    // The parts of the draws for one incarnation.
    private static class FolderKey
    {
        public const ushort Interruption = 1;
        public const ushort End = 2;
        public const ushort Copy = 3;
    }
}
