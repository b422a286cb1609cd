using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

// Actions of operators and clients, and changes that take effect when a server restarts.
internal static class OperatorFaults
{
    public static FaultCatalogue.Entry[] All =>
    [
        new(FaultKind.Configure, 5, Configure),
        new(FaultKind.Remove, 15, Remove),
        new(FaultKind.Churn, 25, Churn),
        new(FaultKind.Transfer, 15, Transfer),
        new(FaultKind.Burst, 15, Burst),
        new(FaultKind.ClockJump, 15, JumpClock),
        new(FaultKind.Upgrade, 40, Upgrade, PerMille: 300),
    ];

    private static void Configure(FaultContext fault)
    {
        int target = fault.Server;
        if (!fault.World.IsUp(target))
        {
            return;
        }

        Draw draw = fault.Draw;
        ulong modifyIndex = fault.World.Node(target).State.ModifyIndex.Value;
        AutopilotConfig initial = fault.World.Servers[target].Options.InitialAutopilot;
        AutopilotConfig config = new()
        {
            EnableRedundancyZones = initial.EnableRedundancyZones && draw.PerMille(ConfigureKey.HasZones, 900),
            EnableCustomUpgrades = initial.EnableCustomUpgrades && draw.PerMille(ConfigureKey.HasCustomUpgrades, 900),
            DisableUpgradeMigration =
                fault.World.Membership.IsHeterogeneous && draw.PerMille(ConfigureKey.DisablesMigration, 150),
            CleanupDeadServers = draw.PerMille(ConfigureKey.RemovesDead, 800),
            LastContactThreshold = Duration.Milliseconds(200L << draw.Below(ConfigureKey.LastContact, 4)),
            MaxTrailingLogs = 100UL << draw.Below(ConfigureKey.TrailingLogs, 4),
            MinQuorum = draw.Below(ConfigureKey.MinQuorum, 4UL),
            ServerStabilizationTime = Duration.Seconds(1L << draw.Below(ConfigureKey.Stabilization, 4)),
        };
        fault.Send(target, new SetAutopilotConfigRequest(config, draw.PerMille(ConfigureKey.UsesCas, 500) ? modifyIndex : null));
        fault.CountEffect();
    }

    private static void Remove(FaultContext fault)
    {
        if (TryRemove(fault, fault.Server, fault.Draw.Below(InjectionKey.Other, fault.World.ServerCount)))
        {
            fault.CountEffect();
        }
    }

    // Requests each removal through another server, so that the leader may receive the second while the first is in progress.
    private static void Churn(FaultContext fault)
    {
        int[] servers = fault.Shuffled();
        bool hasBegun = false;
        int count = Math.Min(2 + fault.Draw.Below(RemoveKey.Count, 3), servers.Length);
        for (int i = 0; i < count; i++)
        {
            hasBegun |= TryRemove(fault, target: servers[^(i + 1)], removed: servers[i]);
        }

        if (hasBegun)
        {
            fault.CountEffect();
        }
    }

    /// <summary>Asks a server to remove another one, if the budget allows it; returns whether the request was sent.</summary>
    public static bool TryRemove(FaultContext fault, int target, int removed)
    {
        ServerId id = fault.World.Status(removed).Self;
        if (!fault.World.IsUp(target) || id.IsNone || !fault.Budget.CanRemove())
        {
            return false;
        }

        RemoveServerRequest request = fault.Draw.PerMille(RemoveKey.IsById, 500)
            ? new RemoveServerRequest(id.Value, null)
            : new RemoveServerRequest(null, fault.World.AddressOf(removed).Value);
        fault.Budget.RecordRemoval(fault.Send(target, request)!);

        // The operator may retry while the removal is not committed yet.
        if (fault.Draw.PerMille(RemoveKey.IsRetried, 250) && fault.Send(target, request with { }) is { } retry)
        {
            fault.Budget.RecordRemoval(retry);
        }

        LeaveFaults.JoinLater(fault, fault.Span);
        return true;
    }

    private static void Transfer(FaultContext fault)
    {
        int target = fault.Draw.Below(InjectionKey.Other, fault.World.ServerCount);
        TransferLeadershipRequest request = fault.Draw.PerMille(TransferKey.IsById, 500)
            ? new(fault.World.Status(target).Self.ToString(), null)
            : new(null, fault.World.AddressOf(target).Value);
        if (fault.Draw.PerMille(TransferKey.HasNoTarget, 300))
        {
            request = new(null, null);
        }

        if (fault.Send(fault.Server, request) is not null)
        {
            fault.CountEffect();
        }
    }

    private static void Burst(FaultContext fault)
    {
        fault.Flood(fault.Server, 50 << fault.Draw.Below(SeverityKey.Severity, 4), 0);
        if (fault.World.IsUp(fault.Server))
        {
            fault.CountEffect();
        }
    }

    private static void JumpClock(FaultContext fault)
    {
        int server = fault.LeaderOrServer;
        Duration hours = Duration.Seconds(6 * 3600);
        if (fault.World.IsUp(server))
        {
            // In half of the cases the server keeps running, as when a wrong clock is corrected.
            fault.World.Clocks.JumpWallClock(server, fault.Draw.Between(JumpKey.Jump, hours * -1, hours));
            if (fault.Draw.PerMille(JumpKey.HasRestart, 500))
            {
                fault.KillAndRestart(server, Duration.Milliseconds(100));
            }

            fault.CountEffect();
        }
    }

    private static void Upgrade(FaultContext fault)
    {
        World world = fault.World;
        string version = $"1.{fault.Draw.Below(UpgradeKey.Minor, 20)}.{fault.Draw.Below(UpgradeKey.Patch, 10)}";

        // In half of the upgrades the first or second server reboots for so long that it is removed, and the
        // operator waits for it.
        bool hasReboot = fault.Draw.PerMille(UpgradeKey.HasReboot, 500);
        Duration reboot = Duration.Seconds(15) + fault.Draw.Around(UpgradeKey.Reboot, Duration.Seconds(5));
        Duration step = fault.Draw.Between(UpgradeKey.Step, Duration.Milliseconds(200), Duration.Seconds(4));
        Duration at = Duration.Zero;
        int[] servers = fault.Shuffled();
        for (int i = 0; i < servers.Length; i++)
        {
            int server = servers[i];
            Duration down = hasReboot && i == fault.Draw.Below(UpgradeKey.Rebooted, 2) ? reboot : Duration.Milliseconds(500);
            fault.Later(at, () => UpgradeOne(server, down));
            at += step + (down > step ? down : Duration.Zero);
        }

        void UpgradeOne(int server, Duration down)
        {
            SimServer upgraded = world.Servers[server];
            upgraded.Options = upgraded.Options with { Version = version };
            world.Versions.IsUpgraded = true;
            fault.OnEffect();
            fault.StopAndRestart(server, down);
        }
    }

    // Draw keys for new settings.
    private abstract class ConfigureKey : InjectionKey
    {
        public const ushort RemovesDead = 4;
        public const ushort LastContact = 5;
        public const ushort TrailingLogs = 6;
        public const ushort MinQuorum = 7;
        public const ushort Stabilization = 8;
        public const ushort UsesCas = 9;
        public const ushort HasZones = 11;
        public const ushort HasCustomUpgrades = 12;
        public const ushort DisablesMigration = 13;
    }

    // Draw keys for removed servers.
    private abstract class RemoveKey : InjectionKey
    {
        public const ushort Count = 5;
        public const ushort IsRetried = 6;
        public const ushort IsById = 5;
    }

    // Draw keys for a transfer of leadership.
    private abstract class TransferKey : InjectionKey
    {
        public const ushort HasNoTarget = 5;
        public const ushort IsById = 6;
    }

    // Draw keys for a jumping clock.
    private abstract class JumpKey : InjectionKey
    {
        public const ushort Jump = 5;
        public const ushort HasRestart = 6;
    }

    // Draw keys for an upgrade.
    private abstract class UpgradeKey : InjectionKey
    {
        public const ushort Minor = 5;
        public const ushort Step = 6;
        public const ushort Patch = 7;
        public const ushort HasReboot = 8;
        public const ushort Reboot = 9;
        public const ushort Rebooted = 11;
    }
}
