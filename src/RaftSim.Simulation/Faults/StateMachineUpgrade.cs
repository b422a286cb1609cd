using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

/// <summary>
/// Simulates operators who install <see cref="SimOptions.UpgradedStateMachine"/> on one server after another, in the first half
/// of a run. In half of all worlds, one server is rolled back to the old version for a while. This is not a fault.
/// </summary>
internal sealed class StateMachineUpgrade(World world, FaultInjector injector, Duration duration)
{
    private static readonly Duration _downtime = Duration.Milliseconds(200);

    private readonly Draw _draw = Draw.Of(world.Seed, RandomStream.MachineUpgrade);

    /// <summary>Schedules all steps. Does nothing if there is only one version.</summary>
    public void Begin()
    {
        if (world.Options.UpgradedStateMachine is null)
        {
            return;
        }

        // A state machine in memory cannot continue from a state on disk.
        bool movesToDisk = world.Versions.Validator is IDiskStateMachine && world.Options.StateMachine() is not IDiskStateMachine;
        bool rollsBack = _draw.PerMille(MachineUpgradeKey.RollsBack, 500) && !movesToDisk;
        foreach (int server in Enumerable.Range(0, world.ServerCount))
        {
            Duration at = _draw.At(server).Between(Draw.OnlyValue, duration / 10, duration / 2);
            injector.Later(at, () => Install(server, isNew: true));
            if (rollsBack && server == _draw.Below(MachineUpgradeKey.Server, world.ServerCount))
            {
                Duration rollbackAt = at + _draw.Between(MachineUpgradeKey.RollbackAfter, duration / 50, duration / 4);
                injector.Later(rollbackAt, () => Install(server, isNew: false));
                injector.Later(rollbackAt + (duration / 8), () => Install(server, isNew: true));
            }
        }
    }

    // A server that is down keeps the time of its restart.
    private void Install(int server, bool isNew)
    {
        InstalledCode code = world.Servers[server].Code;
        code.IsNewInstalled = isNew;
        if (code.RunsNew != isNew)
        {
            world.Processes.Shutdown(server, () => injector.RestartLater(server, _downtime));
        }
    }

    // Draw keys for the whole upgrade.
    private static class MachineUpgradeKey
    {
        public const ushort RollsBack = 1;
        public const ushort Server = 2;
        public const ushort RollbackAfter = 3;
    }
}
