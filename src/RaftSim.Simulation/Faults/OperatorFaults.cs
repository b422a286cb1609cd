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

    private static void Configure(FaultStrike strike)
    {
        int asked = strike.Server;
        if (!strike.World.IsUp(asked))
        {
            return;
        }

        Draw draw = strike.Draw;
        ulong known = strike.World.Node(asked).State.ModifyIndex.Value;
        AutopilotConfig own = strike.World.Servers[asked].Options.InitialAutopilot;
        AutopilotConfig config = new()
        {
            EnableRedundancyZones = own.EnableRedundancyZones && draw.PerMille(ConfigureKey.HasZones, 900),
            EnableCustomUpgrades = own.EnableCustomUpgrades && draw.PerMille(ConfigureKey.HasCustomUpgrades, 900),
            DisableUpgradeMigration = strike.World.Membership.IsShaped && draw.PerMille(ConfigureKey.MigratesNothing, 150),
            CleanupDeadServers = draw.PerMille(ConfigureKey.RemovesDead, 800),
            LastContactThreshold = Duration.Milliseconds(200L << draw.Below(ConfigureKey.LastContact, 4)),
            MaxTrailingLogs = 100UL << draw.Below(ConfigureKey.TrailingLogs, 4),
            MinQuorum = draw.Below(ConfigureKey.MinQuorum, 4UL),
            ServerStabilizationTime = Duration.Seconds(1L << draw.Below(ConfigureKey.Stabilization, 4)),
        };
        strike.Ask(asked, new SetAutopilotConfigRequest(config, draw.PerMille(ConfigureKey.IsChecked, 500) ? known : null));
        strike.Fired();
    }

    private static void Remove(FaultStrike strike)
    {
        if (TryRemove(strike, strike.Server, strike.Draw.Below(StrikeKey.Other, strike.World.ServerCount)))
        {
            strike.Fired();
        }
    }

    // Requests each removal through another server, so that the leader may receive the second while the first is in progress.
    private static void Churn(FaultStrike strike)
    {
        int[] servers = strike.Shuffled();
        bool hasBegun = false;
        for (int i = 0; i < Math.Min(2 + strike.Draw.Below(RemoveKey.Count, 3), servers.Length); i++)
        {
            hasBegun |= TryRemove(strike, servers[^(i + 1)], servers[i]);
        }

        if (hasBegun)
        {
            strike.Fired();
        }
    }

    /// <summary>Asks a server to remove another one, if the budget allows it; returns whether the request was sent.</summary>
    public static bool TryRemove(FaultStrike strike, int asked, int removed)
    {
        ServerId id = strike.World.Status(removed).Self;
        if (!strike.World.IsUp(asked) || id.IsNone || !strike.Budget.MayRemove())
        {
            return false;
        }

        RemoveServerRequest request = strike.Draw.PerMille(RemoveKey.IsById, 500)
            ? new RemoveServerRequest(id.Value, null)
            : new RemoveServerRequest(null, strike.World.AddressOf(removed).Value);
        strike.Budget.Removing(strike.Ask(asked, request)!);

        // The operator may retry while the removal is not committed yet.
        if (strike.Draw.PerMille(RemoveKey.IsRepeated, 250) && strike.Ask(asked, request with { }) is { } repeated)
        {
            strike.Budget.Removing(repeated);
        }

        return true;
    }

    private static void Transfer(FaultStrike strike)
    {
        int target = strike.Draw.Below(StrikeKey.Other, strike.World.ServerCount);
        TransferLeadershipRequest request = strike.Draw.PerMille(TransferKey.IsById, 500)
            ? new(strike.World.Status(target).Self.ToString(), null)
            : new(null, strike.World.AddressOf(target).Value);
        request = strike.Draw.PerMille(TransferKey.HasNoTarget, 300) ? new(null, null) : request;
        if (strike.Ask(strike.Server, request) is not null)
        {
            strike.Fired();
        }
    }

    private static void Burst(FaultStrike strike)
    {
        strike.Flood(strike.Server, 50 << strike.Draw.Below(DegreeKey.Degree, 4), 0);
        if (strike.World.IsUp(strike.Server))
        {
            strike.Fired();
        }
    }

    private static void JumpClock(FaultStrike strike)
    {
        int server = strike.LeaderOrServer;
        Duration hours = Duration.Seconds(6 * 3600);
        if (strike.World.IsUp(server))
        {
            // In half of the cases the server keeps running, as when a wrong clock is corrected.
            strike.World.Clocks.JumpWallClock(server, strike.Draw.Between(JumpKey.Jump, hours * -1, hours));
            if (strike.Draw.PerMille(JumpKey.HasRestart, 500))
            {
                strike.KillAndRestart(server, Duration.Milliseconds(100));
            }

            strike.Fired();
        }
    }

    private static void Upgrade(FaultStrike strike)
    {
        SimWorld world = strike.World;
        string version = $"1.{strike.Draw.Below(UpgradeKey.Minor, 20)}.{strike.Draw.Below(UpgradeKey.Patch, 10)}";

        // In half of the upgrades the first or second server reboots for so long that it is removed, and the
        // operator waits for it.
        bool hasReboot = strike.Draw.PerMille(UpgradeKey.HasReboot, 500);
        Duration reboot = Duration.Seconds(15) + strike.Draw.Around(UpgradeKey.Reboot, Duration.Seconds(5));
        Duration step = strike.Draw.Between(UpgradeKey.Step, Duration.Milliseconds(200), Duration.Seconds(4));
        Duration at = Duration.Zero;
        int[] servers = strike.Shuffled();
        for (int i = 0; i < servers.Length; i++)
        {
            int server = servers[i];
            Duration down = hasReboot && i == strike.Draw.Below(UpgradeKey.Rebooted, 2) ? reboot : Duration.Milliseconds(500);
            strike.Later(at, () => UpgradeOne(server, down));
            at += step + (down > step ? down : Duration.Zero);
        }

        void UpgradeOne(int server, Duration down)
        {
            SimServer upgraded = world.Servers[server];
            upgraded.Options = upgraded.Options with { Version = version };
            world.Versions.IsUpgraded = true;
            strike.OnEffect();
            strike.StopAndRestart(server, down);
        }
    }

    // Draw keys for new settings.
    private abstract class ConfigureKey : StrikeKey
    {
        public const ushort RemovesDead = 4;
        public const ushort LastContact = 5;
        public const ushort TrailingLogs = 6;
        public const ushort MinQuorum = 7;
        public const ushort Stabilization = 8;
        public const ushort IsChecked = 9;
        public const ushort HasZones = 11;
        public const ushort HasCustomUpgrades = 12;
        public const ushort MigratesNothing = 13;
    }

    // Draw keys for removed servers.
    private abstract class RemoveKey : StrikeKey
    {
        public const ushort Count = 5;
        public const ushort IsRepeated = 6;
        public const ushort IsById = 5;
    }

    // Draw keys for a transfer of leadership.
    private abstract class TransferKey : StrikeKey
    {
        public const ushort HasNoTarget = 5;
        public const ushort IsById = 6;
    }

    // Draw keys for a jumping clock.
    private abstract class JumpKey : StrikeKey
    {
        public const ushort Jump = 5;
        public const ushort HasRestart = 6;
    }

    // Draw keys for an upgrade.
    private abstract class UpgradeKey : StrikeKey
    {
        public const ushort Minor = 5;
        public const ushort Step = 6;
        public const ushort Patch = 7;
        public const ushort HasReboot = 8;
        public const ushort Reboot = 9;
        public const ushort Rebooted = 11;
    }
}
