using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>What a user might write, drawn from a seed: a plain world, an operator's settings, steps, and faults.</summary>
internal sealed class GeneratedScript
{
    private const int Day = 86_400;

    private static readonly Duration _longDelay = Duration.Seconds(60);

    private readonly List<string> _lines = [];
    private readonly Prng _random;
    private bool _hasSpentBudget;

    public GeneratedScript(ulong seed)
    {
        _random = new(seed);
        int newcomers = OneOf(0, 0, 0, 1, 2, 3);
        int servers = OneOf(1, 2, 3, 3, 3, 3, 4, 5, 5, 5) + newcomers;
        bool join = OneOf(true, true, false);
        _lines.Add($"seed {seed}: {servers} servers, Newcomers {newcomers}, NewcomersJoin {join}");
        Func<ServerOptions, ServerOptions> timing = DrawTiming();
        Func<int, ServerOptions, ServerOptions> tags = DrawTags(servers - newcomers);
        Duration latency = Setting("latency", LinkOptions.Calm.DelayMin, Duration.Milliseconds(OneOf(2, 10, 50, 150, 600)));
        World = new(seed, servers, new()
        {
            Newcomers = newcomers,
            NewcomersJoin = join,
            Configure = (number, options) => tags(number, timing(options)),
            Network = LinkOptions.Calm with { DelayMin = latency, DelayMean = LinkOptions.Calm.DelayMean + latency },
            ApplyMean = Setting("ApplyMean", Duration.Microseconds(50), Duration.Milliseconds(20)),
            StepMean = Setting("StepMean", Duration.Zero, Duration.Milliseconds(1)),
            Workload = DrawWorkload(),
            DriftPpmMax = Setting("DriftPpmMax", 0, 500),
            WallSkewMax = Setting("WallSkewMax", Duration.Zero, Seconds(1, 3_600)),
        });
    }

    public SimWorld World { get; private set; }

    /// <summary>Plays the steps, and then <see cref="SimWorld.Run"/>, or else the checks that follow a story.</summary>
    public SimulationResult Run()
    {
        try
        {
            if (_random.Chance(1, 4))
            {
                _lines.Add("RunSeeds");
                SimWorld.RunSeeds(PlayOnce, World.ServerCount, World.Options, seeds: 1, firstSeed: World.Seed);
                return World.Result;
            }

            PlaySteps();
        }
        catch (SimulationFailedException failure)
        {
            return failure.Result!;
        }

        FaultPlan named = FaultPlan.Of([.. Enumerable.Range(0, OneOf(1, 2, 3, 5)).Select(_ => OneOf(FaultCounts.Kinds))]);
        World.WithFaults(Noted("WithFaults", OneOf(FaultPlan.None, FaultPlan.All, named, named)));
        return World.Run(Noted("Run", Seconds(1, 10, 30, 30)));
    }

    public override string ToString() => string.Join("; ", _lines);

    private T OneOf<T>(params ReadOnlySpan<T> values) => values[(int)_random.Below((ulong)values.Length)];

    private Duration Seconds(params ReadOnlySpan<int> values) => Duration.Seconds(OneOf(values));

    private T Noted<T>(string name, T value)
    {
        _lines.Add($"{name} {value}");
        return value;
    }

    // Most settings keep their default, and only the others are noted.
    private T Setting<T>(string name, T usual, T other) => _random.Chance(1, 5) ? Noted(name, other) : usual;

    private Workload DrawWorkload() => new()
    {
        Gap = Setting("Gap", Duration.Milliseconds(50), Seconds(1, 20)),
        ReadsPerMille = Setting("ReadsPerMille", 200, OneOf(0, 1_000)),
        SessionsPerMille = Setting("SessionsPerMille", 0, 500),
        SessionClients = Setting("SessionClients", 3, OneOf(1, 8)),
    };

    private AutopilotConfig DrawAutopilot() => new()
    {
        CleanupDeadServers = Setting("CleanupDeadServers", true, false),
        LastContactThreshold = Setting("LastContactThreshold", Duration.Milliseconds(200), Seconds(1, 10)),
        MaxTrailingLogs = Setting("MaxTrailingLogs", 250UL, OneOf(50UL, 5_000UL)),
        MinQuorum = Setting("MinQuorum", 0UL, OneOf(2UL, 3UL, 5UL)),
        ServerStabilizationTime = Setting("ServerStabilizationTime", Duration.Seconds(10), Seconds(0, 30, 180, 600, Day)),
        EnableRedundancyZones = Setting("EnableRedundancyZones", true, false),
        EnableCustomUpgrades = Setting("EnableCustomUpgrades", true, false),
        DisableUpgradeMigration = Setting("DisableUpgradeMigration", false, true),
    };

    // The timeouts keep the ratios of docs/guides/PRODUCTION.md.
    private Func<ServerOptions, ServerOptions> DrawTiming()
    {
        Duration election = Setting("ElectionTimeout", Duration.Seconds(1), Duration.Milliseconds(OneOf(500, 3_000, 10_000)));
        Duration heartbeat = Setting("HeartbeatInterval", Duration.Milliseconds(50), election / 10);
        Duration announce = Setting("AnnounceInterval", Duration.Seconds(1), election * 2);
        Duration failure = Setting("FailureTimeout", election * 5, Seconds(60, 120, 300, Day));
        Duration request = Setting("RequestTimeout", election * 10, Seconds(120));
        Duration state = Setting("AutopilotStateInterval", Duration.Seconds(2), Seconds(1, 10, 30, 300));
        Duration round = Setting("AutopilotReconcileInterval", Duration.Seconds(10), Seconds(2, 60, 120, Day));
        Duration formation = Setting("FormationDelay", Duration.Zero, Seconds(3, 30));
        bool reconciles = Setting("ReconciliationEnabled", true, false);
        bool hasLeases = Setting("ReadLease", false, true);
        ulong snapshotEntries = Setting("SnapshotEntries", 8_192UL, 100UL);
        AutopilotConfig autopilot = DrawAutopilot();
        return options => options with
        {
            ElectionTimeout = election, FailureTimeout = failure, RpcHoldTimeout = election * 4, RequestTimeout = request,
            AutopilotStateInterval = state, AutopilotReconcileInterval = round, FormationDelay = formation,
            ReconciliationEnabled = reconciles, ReadLease = hasLeases, SnapshotEntries = snapshotEntries,
            HeartbeatInterval = heartbeat, AnnounceInterval = announce, InitialAutopilot = autopilot,
        };
    }

    private Func<int, ServerOptions, ServerOptions> DrawTags(int initialServers)
    {
        int zones = Setting("zones", 0, OneOf(2, 3));
        int replica = Setting("read replica", -1, OneOf(2, 3, 4));
        int preferred = Setting("preferred leader", -1, OneOf(0, 2, 3));
        string? version = Setting("newcomers' version", null, "2.0");
        Duration delay = Setting("PruneDelay", Duration.Zero, Seconds(30, 600));
        return (number, options) => options
            .WithRedundancyZone(zones > 0 ? $"zone{number % zones}" : null)
            .WithNonVotingServer(number == replica)
            .WithLeaderPriority(number == preferred ? 1 : 0)
            .WithUpgradeVersion(number >= initialServers ? version : null)
            .WithPruneDelay(delay);
    }

    // After a failure, the story is called again for a timeline, but the random numbers of this script are used up.
    private void PlayOnce(SimWorld world)
    {
        if (world.Record is null)
        {
            World = world;
            PlaySteps();
        }
    }

    private void PlaySteps()
    {
        if (Noted("StartWorkload", OneOf(true, false)))
        {
            World.StartWorkload();
        }

        World.RunFor(Noted("RunFor", Seconds(0, 1, 10, 10)));
        for (int steps = OneOf(0, 1, 2, 4, 8); steps > 0; steps--)
        {
            Step();
        }

        AssertEachIfAny(World.ServerEvents, raised => Assert.True(raised.Time <= World.Now));
        Assert.True(World.Result.Times.Standstill <= World.Now);
    }

    private void Step()
    {
        int any = (int)_random.Below((ulong)World.ServerCount);
        int server = OneOf(any, World.Leader ?? any);
        int other = (server + 1) % World.ServerCount;
        (string name, Action action) = _random.Chance(1, 5)
            ? OneOf(WorkloadSteps())
            : OneOf([.. ServerSteps(server), .. OperatorSteps(server), .. server == other ? [] : LinkSteps(server, other)]);
        _lines.Add($"at {World.Now.Rounded()} {name}({server})");
        try
        {
            action();
        }
        catch (Exception e) when (e is InvalidOperationException or TimeoutException
            && e.Message.StartsWith($"seed {World.Seed}, at ", StringComparison.Ordinal))
        {
            // An earlier step may have taken the operation's server or quorum.
            _lines.Add("which fails");
        }

        World.RunFor(Seconds(0, 0, 1, 20));
    }

    private (string, Action)[] WorkloadSteps() =>
    [
        ("StartWorkload", World.StartWorkload),
        ("StopWorkload", World.StopWorkload),
        ("WithWorkload", () => World.WithWorkload(DrawWorkload())),
    ];

    private (string, Action)[] ServerSteps(int server) =>
    [
        ("Kill", () => World.Kill(server)),
        ("Crash", () => World.Crash(server)),
        ("Shutdown", () => World.Shutdown(server)),
        ("Restart", () => World.Restart(server)),
        ("UpdatePeers", () => World.UpdatePeers(server)),
        ("Pause", () => World.Pause(server, Seconds(2, 100))),
        ("SlowDisk", () => World.SlowDisk(server, OneOf(10, 1_000))),
        ("FillDisk", () => World.FillDisk(server, isFull: true)),
        ("StallDisk", () => World.StallDisk(server, Seconds(2, 100))),
        ("FailNext", () => World.FailNext(server, OneOf(SimDiskFault.SyncFailure, SimDiskFault.Failure, SimDiskFault.WriteTorn))),
        ("Settle", World.Settle),
        ("Wipe", () => SpendBudget(() => World.Wipe(server))),
        ("SyncLie", () => SpendBudget(() => World.FailNext(server, SimDiskFault.SyncLie))),
        ("CopyDisk", () => SpendBudget(() => World.CopyDisk(server, isInPlace: OneOf(true, false)))),
        ("Rot", () => SpendBudget(() => World.Rot(server))),
        ("Readdress", () => SpendBudget(() => World.Readdress(server))),
    ];

    private (string, Action)[] LinkSteps(int server, int other) =>
    [
        ("Isolate", () => World.Isolate(server)),
        ("Partition", () => World.Partition(server, other)),
        ("CutLink", () => World.CutLink(server, other)),
        ("Block", () => World.Block(server, other)),
        ("SlowLink", () => World.SlowLink(server, other, OneOf(10, 10_000))),
        ("LimitLink", () => World.LimitLink(server, other, OneOf(1_000, 100_000))),
        ("StallBulk", () => World.StallBulk(server, other, isStalled: true)),
        ("ResetLink", () => World.ResetLink(server, other)),
        ("MendLink", () => World.MendLink(server, other)),
        ("Drop all from", () => World.Network.Rule = (from, _, _) => from == server ? Verdict.Drop : Verdict.Keep),
        ("Delay all to", () => World.Network.Rule = (_, to, _) => to == server ? Verdict.Delay(_longDelay) : Verdict.Keep),
        ("Lose messages for 20 s", () =>
        {
            World.Network.Options = World.Options.Network with { DropPerMille = OneOf(100, 900) };
            World.RunFor(Duration.Seconds(20));
            World.Network.Options = World.Options.Network;
        }),
        ("End the rule", () => World.Network.Rule = null),
        ("Heal", World.Heal),
    ];

    private (string, Action)[] OperatorSteps(int server) =>
    [
        ("SetAutopilot", () => World.SetAutopilot(DrawAutopilot())),
        ("TrySetAutopilot", () => World.TrySetAutopilot(DrawAutopilot(), World.GetAutopilot().ModifyIndex, server)),
        ("GetHealth", () => World.GetHealth(server)),
        ("GetRaftConfiguration", () => World.GetRaftConfiguration(OneOf(true, false), server)),
        ("WaitForHealth", () => World.WaitForHealth(health => health.Healthy, Duration.Seconds(20))),
        ("Propose", () => Request(server, new ProposeRequest(new byte[8]))),
        ("Transfer", () => Request(server, new TransferLeadershipRequest(null, null))),
        ("Leave", () => SpendBudget(() => Request(server, new LeaveRequest()))),
        ("Admit", World.Admit),
        ("AddServer", AddServer),
        ("RemovePeer", () => SpendBudget(() =>
        {
            World.Kill(server);
            World.RemovePeer(server);
        })),
    ];

    private void Request(int server, ServerRequest request)
    {
        if (World.IsUp(server))
        {
            World.Request(server, request);
        }
    }

    private void AddServer()
    {
        if (World.Options.NewcomersJoin && !World.IsPresent(World.ServerCount - 1))
        {
            World.AddServer();
        }
    }

    // The budget of a script is one lost disk, address or member, in a cluster that tolerates a failure. With two zones, it
    // tolerates one only until autopilot has demoted the surplus voters.
    private void SpendBudget(Action fault)
    {
        if (!_hasSpentBudget)
        {
            World.Settle();
            World.WaitForHealth(
                health => health is { Healthy: true, FailureTolerance: > 0, RedundancyZones.Count: not 2 }, Duration.Seconds(30));
            _hasSpentBudget = true;
            fault();
        }
    }
}
