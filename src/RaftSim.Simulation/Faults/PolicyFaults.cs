using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

// Faults that target the autopilot policy: zones, upgrades, and the moments in which it acts.
internal static class PolicyFaults
{
    private const int CascadeMin = 2;

    // Autopilot deals with a dead server within this time, or never: it needs the failure timeout, a state update that shows the
    // failure, and the next reconciliation round.
    private static readonly Duration _dealtWithin = Duration.Seconds(20);
    private static readonly Duration _longOutage = Duration.Seconds(10);

    public static FaultCatalogue.Entry[] All =>
    [
        new(FaultKind.ZoneLoss, 20, LoseZone),
        new(FaultKind.ZoneCut, 20, CutZone),
        new(FaultKind.Cascade, 15, Cascade),
        new(FaultKind.UpgradeTransfer, 10, TransferInUpgrade),
        new(FaultKind.SettingsRace, 20, Race),
    ];

    private static void LoseZone(FaultStrike strike)
    {
        Duration down = SpanOf(strike);
        int[] servers = [.. ZoneToStrike(strike).Where(strike.World.IsUp)];
        foreach (int server in servers)
        {
            Duration late = strike.Draw.At(server).Around(StrikePartKey.Late, Duration.Milliseconds(200));
            strike.CrashAndRestart(server, down + late);
        }

        if (servers.Length > 0)
        {
            strike.Fired();
        }
    }

    private static void CutZone(FaultStrike strike)
    {
        SimWorld world = strike.World;
        int[] zone = ZoneToStrike(strike);
        if (zone.Length > 0 && zone.Length < world.ServerCount)
        {
            int split = world.Links.Split(zone, strike.OnEffect);
            strike.Impairs(zone, () => world.Links.Rejoin(split), SpanOf(strike), isCut: true);
        }
    }

    private static void Cascade(FaultStrike strike)
    {
        if (strike.IsAboutPolicy)
        {
            Fall(strike, strike.Shuffled(), CascadeMin + strike.Draw.Below(DegreeKey.Degree, 3));
        }
    }

    // Crashes the next voter that is up. The one after it follows only when this one is no longer a voter.
    private static void Fall(FaultStrike strike, ReadOnlySpan<int> order, int count)
    {
        SimWorld world = strike.World;
        for (int i = 0; i < order.Length && count > 0; i++)
        {
            int server = order[i];
            ServerId id = world.Status(server).Self;
            if (!world.IsUp(server) || world.Leader is not int leader || !world.Status(leader).Configuration.IsVoter(id))
            {
                continue;
            }

            int[] others = order[(i + 1)..].ToArray();
            strike.CrashAndRestart(server, _dealtWithin + strike.Draw.At(count).Around(StrikePartKey.Down, _longOutage));
            strike.Fired();
            strike.When(() => HasLostVote(world, id), _dealtWithin, () => Fall(strike, others, count - 1));
            return;
        }
    }

    private static bool HasLostVote(SimWorld world, ServerId id) => world.Leader is int leader
        && world.Status(leader) is var status
        && !status.Configuration.IsVoter(id)
        && status.ConfigurationIndex <= status.Commit;

    // In half of the cases injects only during promotions, demotions or the leadership transfer; otherwise also while the upgrade
    // awaits new voters.
    private static void TransferInUpgrade(FaultStrike strike)
    {
        if (!strike.IsAboutPolicy)
        {
            return;
        }

        SimWorld world = strike.World;
        bool isPatient = strike.Draw.PerMille(MidUpgradeKey.IsPatient, 500) && !strike.IsOverdue;
        strike.When(() => IsUnderWay(world, isPatient), _dealtWithin, () =>
        {
            int leader = world.Leader!.Value;
            int[] voters =
            [
                .. Enumerable.Range(0, world.ServerCount).Where(server => server != leader
                    && world.Status(leader).Configuration.IsVoter(world.Status(server).Self)),
            ];
            if (voters.Length > 0)
            {
                string target = world.AddressOf(voters[strike.Draw.Below(MidUpgradeKey.Target, voters.Length)]).Value;
                strike.Ask(leader, new TransferLeadershipRequest(null, target));
                strike.Fired();
            }
        });
    }

    private static bool IsUnderWay(SimWorld world, bool isMoving) => world.Leader is int leader
        && world.Node(leader).AutopilotState?.Upgrade is { } upgrade
        && upgrade.Status switch
        {
            UpgradeStatus.AwaitNewVoters => !isMoving,
            UpgradeStatus.Promoting or UpgradeStatus.Demoting or UpgradeStatus.LeaderTransfer => true,
            _ => false,
        };

    // Kills a server, and changes the settings when the server counts as failed and is about to be removed or demoted.
    private static void Race(FaultStrike strike)
    {
        SimWorld world = strike.World;
        int victim = strike.Server == world.Leader && world.ServerCount > 1 ? strike.Other(strike.Server) : strike.Server;
        bool isAnyDown = Enumerable.Range(0, world.ServerCount).Any(server => world.IsHere(server) && !world.IsUp(server));
        if (!strike.IsAboutPolicy || !world.IsUp(victim) || (isAnyDown && strike.IsOverdue))
        {
            return;
        }

        strike.KillAndRestart(victim, _dealtWithin + strike.Draw.Around(StrikeKey.Span, _longOutage));
        strike.Later(
            world.Servers[victim].Options.FailureTimeout + strike.Draw.Around(RaceKey.Late, Duration.Seconds(1)),
            () => strike.When(() => world.Leader is not null, _dealtWithin, () => ChangeSettings(strike)));
    }

    private static void ChangeSettings(FaultStrike strike)
    {
        Draw draw = strike.Draw;
        if (strike.World.Leader is int leader && strike.World.Node(leader).State.Autopilot is { } settings)
        {
            AutopilotConfig own = strike.World.Servers[leader].Options.InitialAutopilot;
            strike.Ask(leader, new SetAutopilotConfigRequest(
                settings with
                {
                    CleanupDeadServers = draw.PerMille(RaceKey.RemovesDead, 500),
                    MinQuorum = draw.Below(RaceKey.MinQuorum, 5UL),
                    DisableUpgradeMigration = draw.PerMille(RaceKey.MigratesNothing, 300),
                    EnableRedundancyZones = own.EnableRedundancyZones && draw.PerMille(RaceKey.HasZones, 800),
                    EnableCustomUpgrades = own.EnableCustomUpgrades && draw.PerMille(RaceKey.HasCustomUpgrades, 800),
                },
                null));
            strike.Fired();
        }
    }

    // Returns how long servers are unavailable. In half of all cases that is long enough for autopilot to react.
    private static Duration SpanOf(FaultStrike strike) => strike.Draw.PerMille(ZoneKey.IsLong, 500)
        ? _longOutage + strike.Draw.Around(ZoneKey.LongSpan, _longOutage)
        : strike.Span;

    // Returns the servers in the zone of the leader or, in the other half of the cases, of any server. A server without a zone
    // counts as a separate zone, unless the fault was requested by name and still waits for a real one.
    private static int[] ZoneToStrike(FaultStrike strike)
    {
        SimWorld world = strike.World;
        string zone = world.Membership.ZoneTagOf(strike.LeaderOrServer);
        int[] alone = strike.IsAboutPolicy && !strike.IsOverdue ? [strike.LeaderOrServer] : [];
        return zone.Length == 0
            ? Array.FindAll(alone, world.IsHere)
            : [.. Enumerable.Range(0, world.ServerCount).Where(server => world.IsHere(server)
                && string.Equals(world.Membership.ZoneTagOf(server), zone, StringComparison.Ordinal))];
    }

    // Draw keys for a lost zone.
    private abstract class ZoneKey : StrikeKey
    {
        public const ushort IsLong = 6;
        public const ushort LongSpan = 7;
    }

    // Draw keys for a transfer of leadership during an upgrade.
    private abstract class MidUpgradeKey : StrikeKey
    {
        public const ushort IsPatient = 5;
        public const ushort Target = 6;
    }

    // Draw keys for settings that change while a server fails.
    private abstract class RaceKey : StrikeKey
    {
        public const ushort Late = 6;
        public const ushort RemovesDead = 7;
        public const ushort MinQuorum = 8;
        public const ushort MigratesNothing = 9;
        public const ushort HasZones = 11;
        public const ushort HasCustomUpgrades = 12;
    }
}
