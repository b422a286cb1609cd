using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

/// <summary>
/// Simulates the operators of an upgrade migration, which adds new servers beside the old ones. It restarts the existing servers
/// with the longer peer list and starts the new ones, often some of them late. In half of all worlds it also retires the old
/// ones, one by one, when autopilot reports that they may be removed. This is part of a world's setup, not a fault.
/// </summary>
internal sealed class UpgradeMigrationDriver(World world, FaultInjector injector, Duration duration)
{
    private const int LateMax = 2;

    private static readonly Duration _pollInterval = Duration.Seconds(1);

    private readonly Draw _draw = Draw.Of(world.Seed, RandomStream.BlueGreenUpgrade);
    private ulong _polls;

    /// <summary>Schedules all steps. Does nothing if there are no joining servers.</summary>
    public void Begin()
    {
        if (world.Options.Newcomers == 0)
        {
            return;
        }

        int initial = world.ServerCount - world.Options.Newcomers;
        bool isEarly = !injector.IsExplicit && _draw.PerMille(MigrationKey.IsEarly, 500);
        Duration start = _draw.Between(MigrationKey.Start, Duration.Zero, isEarly ? _pollInterval : duration / 4);
        Duration step = _draw.Between(MigrationKey.Step, Duration.Milliseconds(100), isEarly ? _pollInterval / 4 : _pollInterval);
        int spare = world.Options.Newcomers - world.Membership.MinVoters;
        int lateWanted = isEarly ? spare : _draw.Below(MigrationKey.Late, 4);
        int late = Math.Clamp(lateWanted, 0, Math.Min(LateMax, world.Options.Newcomers - 1));
        if (isEarly)
        {
            // Under heavy faults, few leaders last for long enough to take an upgrade through all of its steps.
            injector.WaitFor(() => world.Leader is int leader && leader >= initial);
        }

        // A leader that has just been elected would not wait for the joining servers to become stable.
        Duration pause = isEarly ? world.Servers[0].Options.InitialAutopilot.ServerStabilizationTime : Duration.Zero;
        for (int i = 0; i < world.ServerCount - late; i++)
        {
            int server = i;
            bool isNew = i >= initial;
            injector.Later(start + (step * i) + (isNew ? pause : Duration.Zero), () => Prepare(server, isNew));
        }

        Duration end = start + (step * world.ServerCount) + pause;
        if (late > 0)
        {
            Duration deadline = world.Now
                + (late > spare ? _draw.Between(MigrationKey.Latest, duration / 6, duration / 2) : duration * 2);
            injector.Later(end, () => AdmitLate(deadline));
        }

        if (!injector.IsExplicit)
        {
            injector.Later(end, () => new UpgradeReboots(world, injector, _draw.At(0UL)).Begin(deadline: duration * 3 / 4));
        }

        if (_draw.PerMille(MigrationKey.Retires, 500))
        {
            // Until then the old servers can replace new ones that fail.
            Duration retireDelay = _draw.Between(MigrationKey.RetireDelay, Duration.Zero, duration * 2 / 3);
            injector.Later(end + retireDelay, PollForRetirement);
        }
    }

    private void Prepare(int server, bool isNew)
    {
        if (isNew)
        {
            world.Membership.Admit(server);
        }
        else if (world.Membership.ExtendPeerList(server))
        {
            injector.RestartLater(server, Duration.Milliseconds(100));
        }
    }

    // Late servers join when the promotions and demotions begin, so that they are not stable yet when autopilot takes its next
    // steps. If it cannot begin without them, it is kept waiting for a while.
    private void AdmitLate(Duration deadline)
    {
        bool isMigrating = world.Leader is int leader && world.Node(leader).AutopilotState?.Upgrade?.Status
            is UpgradeStatus.Promoting or UpgradeStatus.Demoting or UpgradeStatus.LeaderTransfer;
        if (!isMigrating && world.Now < deadline)
        {
            injector.Later(_pollInterval / 4, () => AdmitLate(deadline));
            return;
        }

        for (int server = 0; server < world.ServerCount; server++)
        {
            world.Membership.Admit(server);
        }
    }

    private void PollForRetirement()
    {
        Draw draw = _draw.At(++_polls);
        if (world.Leader is int leader
            && world.Node(leader).AutopilotState?.Upgrade is { Status: UpgradeStatus.AwaitServerRemoval } info
            && FirstRetirable(info) is int old)
        {
            ServerId id = world.Status(old).Self;
            world.Membership.Retire(old);
            if (draw.PerMille(Draw.OnlyValue, 500) && world.IsUp(leader))
            {
                world.Request(leader, new RemoveServerRequest(id.Value, null));
            }
        }

        injector.Later(_pollInterval, PollForRetirement);
    }

    private int? FirstRetirable(UpgradeInfo info)
    {
        foreach (ServerId id in info.Other.NonVoters.Concat(info.Other.ReadReplicas))
        {
            for (int server = 0; server < world.ServerCount; server++)
            {
                if (world.IsPresent(server) && world.Status(server).Self == id && MayRetire(id))
                {
                    return server;
                }
            }
        }

        return null;
    }

    // Returns whether a server can be retired. The state of a deposed leader may be out of date, so the server must have no vote
    // in any configuration that is, or may be, in force.
    private bool MayRetire(ServerId id)
    {
        (LogIndex Index, Configuration Configuration)[] known = [.. FaultBudget.KnownConfigurations(world)];
        LogIndex newest = known.Max(static one => one.Index);
        return newest <= world.Committed && !known.Any(one => one.Index == newest && one.Configuration.IsVoter(id));
    }

    // Draw keys for the whole upgrade.
    private static class MigrationKey
    {
        public const ushort Start = 1;
        public const ushort Step = 2;
        public const ushort Retires = 3;
        public const ushort Late = 4;
        public const ushort Latest = 5;
        public const ushort RetireDelay = 6;
        public const ushort IsEarly = 7;
    }
}
