using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

/// <summary>
/// Simulates the operators of an upgrade migration, which adds new servers beside the old ones. It restarts the existing servers
/// with the longer peer list and starts the new ones, often some of them late. In half of all worlds it also retires the old
/// ones, one by one, when autopilot reports that they may be removed. This is part of a world's setup, not a fault.
/// </summary>
internal sealed class Handover(SimWorld world, FaultInjector injector, Duration duration)
{
    private const int LateMax = 2;

    private static readonly Duration _lookEvery = Duration.Seconds(1);

    private readonly Draw _draw = Draw.Of(world.Seed, Concern.Handover);
    private ulong _looks;

    /// <summary>Schedules all steps. Does nothing if there are no joining servers.</summary>
    public void Begin()
    {
        if (world.Options.Newcomers == 0)
        {
            return;
        }

        int founders = world.ServerCount - world.Options.Newcomers;
        bool isFirst = !injector.IsByName && _draw.PerMille(HandoverKey.IsFirst, 500);
        Duration start = _draw.Between(HandoverKey.Start, Duration.Zero, isFirst ? _lookEvery : duration / 4);
        Duration step = _draw.Between(HandoverKey.Step, Duration.Milliseconds(100), isFirst ? _lookEvery / 4 : _lookEvery);
        int spare = world.Options.Newcomers - world.Membership.FewestVoters;
        int late = Math.Clamp(
            isFirst ? spare : _draw.Below(HandoverKey.Late, 4), 0, Math.Min(LateMax, world.Options.Newcomers - 1));
        if (isFirst)
        {
            // Under heavy faults, few leaders last for long enough to take an upgrade through all of its steps.
            injector.WaitFor(() => world.Leader >= founders);
        }

        // A leader that has just been elected would not wait for the joining servers to become stable.
        Duration pause = isFirst ? world.Servers[0].Options.InitialAutopilot.ServerStabilizationTime : Duration.Zero;
        for (int i = 0; i < world.ServerCount - late; i++)
        {
            (int server, bool isNew) = (i, i >= founders);
            injector.Later(start + (step * i) + (isNew ? pause : Duration.Zero), () => Prepare(server, isNew));
        }

        Duration end = start + (step * world.ServerCount) + pause;
        if (late > 0)
        {
            Duration latest = world.Now
                + (late > spare ? _draw.Between(HandoverKey.Latest, duration / 6, duration / 2) : duration * 2);
            injector.Later(end, () => AdmitLate(latest));
        }

        if (!injector.IsByName)
        {
            injector.Later(end, () => new Reboots(world, injector, _draw.At(0UL)).Begin(latest: duration * 3 / 4));
        }

        if (_draw.PerMille(HandoverKey.Retires, 500))
        {
            // Until then the old servers can step in for new ones that fail.
            Duration patience = _draw.Between(HandoverKey.Patience, Duration.Zero, duration * 2 / 3);
            injector.Later(end + patience, Look);
        }
    }

    private void Prepare(int server, bool isNew)
    {
        if (isNew)
        {
            world.Membership.Admit(server);
        }
        else if (world.Membership.Relist(server))
        {
            injector.RestartLater(server, Duration.Milliseconds(100));
        }
    }

    // Late servers join when the promotions and demotions begin, so that they are not stable yet when autopilot takes its next
    // steps. If it cannot begin without them, it is kept waiting for a while.
    private void AdmitLate(Duration latest)
    {
        bool isMoving = world.Leader is int leader && world.Node(leader).AutopilotState?.Upgrade?.Status
            is UpgradeStatus.Promoting or UpgradeStatus.Demoting or UpgradeStatus.LeaderTransfer;
        if (!isMoving && world.Now < latest)
        {
            injector.Later(_lookEvery / 4, () => AdmitLate(latest));
            return;
        }

        for (int server = 0; server < world.ServerCount; server++)
        {
            world.Membership.Admit(server);
        }
    }

    private void Look()
    {
        Draw draw = _draw.At(++_looks);
        if (world.Leader is int leader
            && world.Node(leader).AutopilotState?.Upgrade is { Status: UpgradeStatus.AwaitServerRemoval } info
            && FirstToGo(info) is int old)
        {
            ServerId id = world.Status(old).Self;
            world.Membership.Retire(old);
            if (draw.PerMille(Draw.OnlyValue, 500) && world.IsUp(leader))
            {
                world.Request(leader, new RemoveServerRequest(id.Value, null));
            }
        }

        injector.Later(_lookEvery, Look);
    }

    private int? FirstToGo(UpgradeInfo info)
    {
        foreach (ServerId id in info.Other.NonVoters.Concat(info.Other.ReadReplicas))
        {
            for (int server = 0; server < world.ServerCount; server++)
            {
                if (world.IsHere(server) && world.Status(server).Self == id && MayGo(id))
                {
                    return server;
                }
            }
        }

        return null;
    }

    // Returns whether a server can be retired. The state of a deposed leader may be out of date, so the server must have no vote
    // in any configuration that is, or may be, in force.
    private bool MayGo(ServerId id)
    {
        LogIndex newest = LogIndex.Zero;
        foreach (SimServer server in world.Servers)
        {
            newest = server.Status.ConfigurationIndex > newest ? server.Status.ConfigurationIndex : newest;
        }

        foreach (SimServer server in world.Servers)
        {
            if (server.Status.ConfigurationIndex == newest && server.Status.Configuration.IsVoter(id))
            {
                return false;
            }
        }

        return newest <= world.Committed;
    }

    // Draw keys for the whole upgrade.
    private static class HandoverKey
    {
        public const ushort Start = 1;
        public const ushort Step = 2;
        public const ushort Retires = 3;
        public const ushort Late = 4;
        public const ushort Latest = 5;
        public const ushort Patience = 6;
        public const ushort IsFirst = 7;
    }
}
