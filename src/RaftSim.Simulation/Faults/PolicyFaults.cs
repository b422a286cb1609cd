using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Faults;

// Faults that target the autopilot policy: zones, upgrades, and the moments in which it acts.
internal static class PolicyFaults
{
    private const int CascadeMin = 2;

    // Autopilot removes or demotes a dead server within this time, or never: it needs the failure timeout, a state update that
    // shows the failure, and the next reconciliation round.
    private static readonly Duration _reactionMax = Duration.Seconds(20);
    private static readonly Duration _longOutage = Duration.Seconds(10);

    public static FaultCatalogue.Entry[] All =>
    [
        new(FaultKind.ZoneLoss, 20, LoseZone),
        new(FaultKind.ZoneCut, 20, CutZone),
        new(FaultKind.Cascade, 15, Cascade),
        new(FaultKind.UpgradeTransfer, 10, TransferInUpgrade),
        new(FaultKind.SettingsRace, 20, SettingsRace),
    ];

    private static void LoseZone(FaultContext fault)
    {
        Duration down = DowntimeOf(fault);
        int[] servers = [.. TargetZone(fault).Where(fault.World.IsUp)];
        foreach (int server in servers)
        {
            Duration jitter = fault.Draw.At(server).Around(FaultPartKey.Late, Duration.Milliseconds(200));
            fault.CrashAndRestart(server, down + jitter);
        }

        if (servers.Length > 0)
        {
            fault.CountEffect();
        }
    }

    private static void CutZone(FaultContext fault)
    {
        World world = fault.World;
        int[] zone = TargetZone(fault);
        if (zone.Length > 0 && zone.Length < world.ServerCount)
        {
            int partition = world.Links.StartPartition(zone, fault.OnEffect);
            fault.Impair(zone, () => world.Links.EndPartition(partition), DowntimeOf(fault), isCut: true);
        }
    }

    private static void Cascade(FaultContext fault)
    {
        if (fault.AllowsPolicyFaults)
        {
            CrashNextVoter(fault, fault.Shuffled(), CascadeMin + fault.Draw.Below(SeverityKey.Severity, 3));
        }
    }

    // Crashes the next voter that is up. The one after it follows only when this one is no longer a voter.
    private static void CrashNextVoter(FaultContext fault, ReadOnlySpan<int> order, int count)
    {
        World world = fault.World;
        for (int i = 0; i < order.Length && count > 0; i++)
        {
            int server = order[i];
            ServerId id = world.Status(server).Self;
            if (!world.IsUp(server) || world.Leader is not int leader || !world.Status(leader).Configuration.IsVoter(id))
            {
                continue;
            }

            int[] others = order[(i + 1)..].ToArray();
            fault.CrashAndRestart(server, _reactionMax + fault.Draw.At(count).Around(FaultPartKey.Down, _longOutage));
            fault.CountEffect();
            fault.When(() => HasLostVote(world, id), _reactionMax, () => CrashNextVoter(fault, others, count - 1));
            return;
        }
    }

    private static bool HasLostVote(World world, ServerId id)
    {
        if (world.Leader is not int leader)
        {
            return false;
        }

        RaftStatus status = world.Status(leader);
        return !status.Configuration.IsVoter(id) && status.ConfigurationIndex <= status.Commit;
    }

    // In half of the cases injects only during promotions, demotions or the leadership transfer; otherwise also while the upgrade
    // awaits new voters.
    private static void TransferInUpgrade(FaultContext fault)
    {
        if (!fault.AllowsPolicyFaults)
        {
            return;
        }

        World world = fault.World;
        bool awaitsMigration = fault.Draw.PerMille(MidUpgradeKey.AwaitsMigration, 500) && !fault.MustInject;
        fault.When(() => IsUpgrading(world, awaitsMigration), _reactionMax, () =>
        {
            int leader = world.Leader!.Value;
            int[] voters =
            [
                .. Enumerable.Range(0, world.ServerCount).Where(server => server != leader
                    && world.Status(leader).Configuration.IsVoter(world.Status(server).Self)),
            ];
            if (voters.Length > 0)
            {
                string target = world.AddressOf(voters[fault.Draw.Below(MidUpgradeKey.Target, voters.Length)]).Value;
                fault.Send(leader, new TransferLeadershipRequest(null, target));
                fault.CountEffect();
            }
        });
    }

    private static bool IsUpgrading(World world, bool isMigrating) => world.Leader is int leader
        && world.Node(leader).AutopilotState?.Upgrade is { } upgrade
        && upgrade.Status switch
        {
            UpgradeStatus.AwaitNewVoters => !isMigrating,
            UpgradeStatus.Promoting or UpgradeStatus.Demoting or UpgradeStatus.LeaderTransfer => true,
            _ => false,
        };

    // Kills a server, and changes the settings when the server counts as failed and is about to be removed or demoted.
    private static void SettingsRace(FaultContext fault)
    {
        World world = fault.World;
        int victim = fault.Server == world.Leader && world.ServerCount > 1 ? fault.Other(fault.Server) : fault.Server;
        bool isAnyDown = Enumerable.Range(0, world.ServerCount).Any(server => world.IsPresent(server) && !world.IsUp(server));
        if (!fault.AllowsPolicyFaults || !world.IsUp(victim) || (isAnyDown && fault.MustInject))
        {
            return;
        }

        fault.KillAndRestart(victim, _reactionMax + fault.Draw.Around(InjectionKey.Span, _longOutage));
        fault.Later(
            world.Servers[victim].Options.FailureTimeout + fault.Draw.Around(RaceKey.Late, Duration.Seconds(1)),
            () => fault.When(() => world.Leader is not null, _reactionMax, () => ChangeSettings(fault)));
    }

    private static void ChangeSettings(FaultContext fault)
    {
        Draw draw = fault.Draw;
        if (fault.World.Leader is int leader && fault.World.Node(leader).State.Autopilot is { } settings)
        {
            AutopilotConfig initial = fault.World.Servers[leader].Options.InitialAutopilot;
            fault.Send(leader, new SetAutopilotConfigRequest(
                settings with
                {
                    CleanupDeadServers = draw.PerMille(RaceKey.RemovesDead, 500),
                    MinQuorum = draw.Below(RaceKey.MinQuorum, 5UL),
                    DisableUpgradeMigration = draw.PerMille(RaceKey.DisablesMigration, 300),
                    EnableRedundancyZones = initial.EnableRedundancyZones && draw.PerMille(RaceKey.HasZones, 800),
                    EnableCustomUpgrades = initial.EnableCustomUpgrades && draw.PerMille(RaceKey.HasCustomUpgrades, 800),
                },
                null));
            fault.CountEffect();
        }
    }

    // Returns how long servers are unavailable. In half of all cases that is long enough for autopilot to react.
    private static Duration DowntimeOf(FaultContext fault) => fault.Draw.PerMille(ZoneKey.IsLong, 500)
        ? _longOutage + fault.Draw.Around(ZoneKey.LongSpan, _longOutage)
        : fault.Span;

    // Returns the servers in the zone of the leader or, in the other half of the cases, of any server. A server without a zone
    // counts as a separate zone, unless the fault was requested by name and still waits for a real one.
    private static int[] TargetZone(FaultContext fault)
    {
        World world = fault.World;
        string zone = world.Membership.ZoneTagOf(fault.LeaderOrServer);
        if (zone.Length == 0)
        {
            bool countsAsZone = fault.AllowsPolicyFaults && !fault.MustInject && world.IsPresent(fault.LeaderOrServer);
            return countsAsZone ? [fault.LeaderOrServer] : [];
        }

        bool IsInZone(int server) => string.Equals(world.Membership.ZoneTagOf(server), zone, StringComparison.Ordinal);
        return [.. Enumerable.Range(0, world.ServerCount).Where(server => world.IsPresent(server) && IsInZone(server))];
    }

    // Draw keys for a lost zone.
    private abstract class ZoneKey : InjectionKey
    {
        public const ushort IsLong = 6;
        public const ushort LongSpan = 7;
    }

    // Draw keys for a transfer of leadership during an upgrade.
    private abstract class MidUpgradeKey : InjectionKey
    {
        public const ushort AwaitsMigration = 5;
        public const ushort Target = 6;
    }

    // Draw keys for settings that change while a server fails.
    private abstract class RaceKey : InjectionKey
    {
        public const ushort Late = 6;
        public const ushort RemovesDead = 7;
        public const ushort MinQuorum = 8;
        public const ushort DisablesMigration = 9;
        public const ushort HasZones = 11;
        public const ushort HasCustomUpgrades = 12;
    }
}
