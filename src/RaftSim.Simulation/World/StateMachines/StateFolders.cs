using RaftSim.Server;
using RaftSim.Simulation.Folders;

namespace RaftSim.Simulation;

/// <summary>Manages the directories of on-disk state machines, and simulates the effect of a crash on them.</summary>
internal sealed class StateFolders(SimWorld world)
{
    public ScratchFolders Scratch { get; } = new();

    /// <inheritdoc cref="SimWorld.CloseStateMachines"/>
    public void CloseStateMachines()
    {
        try
        {
            foreach (SimServer server in world.Servers.Concat(world.Copies.Made).Where(
                static server => server.StateFolder is RealFolder))
            {
                server.Apply?.Close();
            }
        }
        finally
        {
            Scratch.CloseAll();
        }
    }

    public void GiveFolder(SimServer server, IStateMachine machine)
    {
        if (machine is DiskTallyMachine tally)
        {
            tally.Folder = (TallyFolder)(server.StateFolder ??= new TallyFolder(() => world.Now));
        }
        else if (machine is IDiskStateMachine)
        {
            server.StateFolder ??= new RealFolder(Scratch);
        }
    }

    // A server with a pending crash at a disk operation crashes during its state machine's next write, if that comes first.
    public IReadOnlyList<ServerInput> CarryOutOnDisk(SimServer server, IDiskStateMachine machine)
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
            world.Checkers.StatesOnDisk?.Survived(server.Number, machine.DurableIndex);
            return reports;
        }

        world.Say(server, "will not finish the writes of its state machine");
        world.Faults.Fired(FaultKind.CrashAtIo);
        server.CrashAtIoEffect.Fire();
        world.Crash(server.Number);
        world.Processes.RestartLater(server);
        return [];
    }

    public void EndStateMachine(SimServer server)
    {
        if (server.Apply is { Machine: IDiskStateMachine } stage)
        {
            server.StateFolder!.End(() => EventLoop.Guard(server, stage.Close), FolderDraw(server).At(FolderKey.End).Stream());
        }
    }

    public void WipeStateFolder(SimServer server)
    {
        server.StateFolder?.Wipe();
        world.Checkers.StatesOnDisk?.Wiped(server.Number);
    }

    public void CopyStateFolder(SimServer original, SimServer copy) =>
        copy.StateFolder = original.StateFolder?.Copy(FolderDraw(copy).At(FolderKey.Copy).Stream());

    private Draw FolderDraw(SimServer server) =>
        Draw.Of(world.Seed, Concern.StateFolder).At(server.Number).At(server.Incarnation);

    // Draw keys for one incarnation.
    private static class FolderKey
    {
        public const ushort Interruption = 1;
        public const ushort End = 2;
        public const ushort Copy = 3;
    }
}
