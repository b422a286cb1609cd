using RaftSim.Server;
using RaftSim.Simulation.Directories;

namespace RaftSim.Simulation;

/// <summary>Manages the directories of on-disk state machines, and simulates the effect of a crash on them.</summary>
internal sealed class StateDirectories(World world)
{
    public TempDirectories Scratch { get; } = new();

    public bool AreClosed { get; private set; }

    /// <inheritdoc cref="SimWorld.CloseStateMachines"/>
    public void CloseStateMachines()
    {
        AreClosed = true;
        try
        {
            foreach (SimServer server in world.Servers.Concat(world.Clones.All).Where(
                static server => server.StateDirectory is RealStateDirectory))
            {
                server.Apply?.Close();
            }
        }
        finally
        {
            Scratch.CloseAll();
        }
    }

    public void AssignDirectory(SimServer server, IStateMachine machine)
    {
        if (machine is DiskTallyMachine tally)
        {
            server.StateDirectory ??= new TallyStateDirectory(() => world.Now);
            tally.StateDirectory = (TallyStateDirectory)server.StateDirectory;
        }
        else if (machine is IDiskStateMachine)
        {
            server.StateDirectory ??= new RealStateDirectory(Scratch);
        }
    }

    // A server with a pending crash at a disk operation crashes during its state machine's next write, if that comes first.
    public IReadOnlyList<ServerInput> ExecuteOnDisk(SimServer server, IDiskStateMachine machine)
    {
        IStateDirectory directory = server.StateDirectory!;
        bool isCrashPending = server.CrashAtIo > 0;
        if (isCrashPending)
        {
            directory.Watch();
        }

        IReadOnlyList<ServerInput> completions = server.Apply!.Execute();
        if (!server.IsUp)
        {
            return [];
        }

        bool isInterrupted =
            isCrashPending && directory.TryInterrupt(DirectoryDraw(server).At(DirectoryKey.Interruption).Stream());
        if (!isInterrupted)
        {
            world.Listeners.StateWritten?.Invoke(server, machine);
            return completions;
        }

        world.Log(server, "will not finish the writes of its state machine");
        world.Faults.Increment(FaultKind.CrashAtIo);
        server.CrashAtIoEffect.Fire();
        world.Crash(server.Number);
        world.Processes.RestartLater(server);
        return [];
    }

    public void EndStateMachine(SimServer server)
    {
        if (server.Apply is { Machine: IDiskStateMachine } stage)
        {
            server.StateDirectory!.EndProcess(
                () => SimEventLoop.Guard(server, stage.Close), DirectoryDraw(server).At(DirectoryKey.End).Stream());
        }
    }

    public void CloneStateDirectory(SimServer original, SimServer clone) =>
        clone.StateDirectory = original.StateDirectory?.Clone(DirectoryDraw(clone).At(DirectoryKey.Clone).Stream());

    private Draw DirectoryDraw(SimServer server) =>
        Draw.Of(world.Seed, RandomStream.StateDirectory).At(server.Number).At(server.Incarnation);

    // Draw keys for one incarnation.
    private static class DirectoryKey
    {
        public const ushort Interruption = 1;
        public const ushort End = 2;
        public const ushort Clone = 3;
    }
}
