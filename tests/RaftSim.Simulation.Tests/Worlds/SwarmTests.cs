using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using Xunit.Abstractions;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests many seeds, each with its own settings. A campaign does the same with thousands.</summary>
public sealed class SwarmTests(ITestOutputHelper output)
{
    private const ulong First = 1_200;
    private const ulong SeedsMax = 210;

    private static int Count => Repeats.Of(quick: 20, full: 70);

    /// <summary>Every kind of fault in a swarm.</summary>
    public static TheoryData<FaultKind> Kinds => [.. FaultPlan.All.Kinds];

    // No seed in the range violates an invariant. Every kind of fault is injected and much work is done, so the success is
    // meaningful.
    [Fact]
    [Extended]
    public void A_range_of_seeds_has_no_violation_under_every_fault()
    {
        long[] faults = new long[FaultCounts.NumberLimit];
        int acknowledged = 0;
        int elections = 0;
        ulong seed = First;
        for (; seed < First + (ulong)Count || (seed < First + SeedsMax && !WereAllInjected(faults)); seed++)
        {
            SimulationResult result = SimWorld.Swarm(seed).Run(Duration.Seconds(20)).RequireSuccess();
            acknowledged += result.Acknowledged;
            elections += result.Elections;
            foreach (FaultKind kind in FaultCounts.Kinds)
            {
                faults[(int)kind] += result.Faults[kind];
            }
        }

        output.WriteLine($"seeds {First}..{seed - 1}: {elections} elections, {acknowledged} acknowledged");
        foreach (FaultKind kind in FaultPlan.All.Kinds)
        {
            Assert.True(faults[(int)kind] > 0, $"no {FaultCounts.NameOf(kind)} before seed {seed}");
        }

        Assert.True(acknowledged > 50 * Count, $"{acknowledged} commands in {Count} seeds show little");
        Assert.True(elections > 2 * Count, $"{elections} elections in {Count} seeds show little");
    }

    private static bool WereAllInjected(long[] faults) => FaultPlan.All.Kinds.All(kind => faults[(int)kind] > 0);

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Every_kind_of_fault_alone_is_survived(FaultKind kind)
    {
        foreach (ulong seed in FaultSeeds.Take(Repeats.Of(quick: 1, full: 3)))
        {
            SimWorld.Swarm(seed, faults: FaultPlan.Of(kind)).Run(Duration.Seconds(20)).RequireSuccess();
        }
    }

    // Under leader churn, leaders follow each other quickly, and entries of several terms are committed at once. Only an
    // entry of the current term may cause this (dissertation, figure 3.7).
    [Fact]
    public void Under_leader_churn_entries_of_several_terms_are_committed_at_once()
    {
        SimulationResult result =
            SimWorld.Swarm(2_020, 5, FaultPlan.Of(FaultKind.Relay)).WithStateCoverage()
                .Run(Duration.Seconds(60)).RequireSuccess();
        Assert.True(result.Elections > 10, $"{result.Elections} elections are no relay");
        Assert.True(result.Reached.Contains(SimState.EarlierTermCommitted));
        Assert.True(result.Reached.Contains(SimState.ThreeTermsCommitted));
    }

    // If the news of an election is delayed, there are two leaders at once. A server that is isolated while it
    // tries to take over also returns with a newer term than the leader's.
    [Fact]
    public void Delayed_messages_lead_to_two_leaders()
    {
        StatesReached reached = default;
        for (ulong seed = 2_030; !(reached.Contains(SimState.TwoLeaders) && reached.Contains(SimState.TransferGivenUp)); seed++)
        {
            Assert.True(seed < 2_050, "20 worlds have not reached both states");
            reached = reached.Union(SimWorld
                .Swarm(seed, 5, FaultPlan.Of(FaultKind.LateNews))
                .WithStateCoverage().Run(Duration.Seconds(60)).RequireSuccess().Reached);
        }
    }

    // The transport refuses a "busy" reply, and a duplicate of the write gets it after the backlog has gone.
    [Fact]
    public void A_cached_reply_is_checked_when_it_is_produced() =>
        SimWorld.Swarm(9_301_432).Run(Duration.Seconds(60)).RequireSuccess();

    // If a fault was requested by name but could not be injected, the run fails instead of passing without a test.
    [Fact]
    public void A_requested_fault_that_never_occurs_fails_the_run()
    {
        SimulationResult result =
            SimWorld.Swarm(2_010, servers: 1, FaultPlan.Of(FaultKind.Crash, FaultKind.Bridge)).Run(Duration.Seconds(20));
        Assert.Equal("never-struck", result.Violation!.Checker);
        Assert.Equal(
            "bridge was requested, but never occurred within 20s: it needs at least 3 servers", result.Violation.Explanation);
    }

    [Fact]
    public void A_requested_fault_occurs_even_when_other_faults_leave_little_time()
    {
        FaultPlan plan = FaultPlan.Of(FaultKind.Crash, FaultKind.Leave, FaultKind.ForceLeave);
        SimulationResult result = SimWorld.Swarm(5_003, servers: 6, plan).Run(Duration.Seconds(60)).RequireSuccess();
        AssertEach(plan.Kinds, kind => Assert.True(result.Faults[kind] > 0, $"{FaultCounts.NameOf(kind)} never struck"));
    }

    [Fact]
    public void A_world_describes_its_setup_before_it_runs()
    {
        FaultPlan plan = FaultPlan.Of(FaultKind.Drop, FaultKind.Delay, FaultKind.Crash, FaultKind.Drift, FaultKind.Skew);
        LinkOptions seen = LinkOptions.Calm;
        SimScenario scenario = new() { Seed = 2_012, IsSwarm = true, Faults = plan, Duration = Duration.Seconds(5) };
        SimWorld? world = null;
        FirstRequestHook watcher = new(() => seen = world?.Network.Options ?? seen);
        world = scenario.World(adjust: options => options with { Checkers = [watcher] });
        string traits = world.Result.Traits;
        Assert.Equal(traits, world.Run(scenario.Duration).RequireSuccess().Traits);
        Assert.True(seen.DropPerMille > 0);
        Assert.Contains($", message faults per 1000 ({seen.DropPerMille} dropped, ", traits, StringComparison.Ordinal);
        Assert.Contains($" reordered, {seen.SlowPerMille} delayed, ", traits, StringComparison.Ordinal);
        Assert.Contains($", clock drift up to {world.Options.DriftPpmMax} ppm, ", traits, StringComparison.Ordinal);
        Assert.Contains(", wall clock skew up to 6h0m0s, ", traits, StringComparison.Ordinal);
        Assert.Contains($", syncs {world.Options.Disk.SyncMin} to ", traits, StringComparison.Ordinal);
        Assert.Matches(", on average crash every (2|4|8|16)s, ", traits);
    }

    [Fact]
    public void Worlds_of_a_swarm_have_between_a_few_and_most_kinds_of_faults()
    {
        int[] counts = [.. Enumerable.Range(0, 200).Select(seed => FaultPlan.All.KindsOf((ulong)seed).Count)];
        Assert.Contains(counts, count => count <= 3);
        Assert.Contains(counts, count => count >= 25);
        SimulationResult result = SimWorld.Swarm(2_011).Run(Duration.Seconds(20)).RequireSuccess();
        FaultKind[] consequences =
        [
            FaultKind.Crash, FaultKind.Kill, FaultKind.UnsyncedLoss, FaultKind.TornWrite, FaultKind.Pause, FaultKind.LateCopy,
        ];
        AssertEach(
            FaultCounts.Kinds.ToArray().Except(FaultPlan.All.KindsOf(2_011)).Except(consequences),
            kind => Assert.Equal(0, result.Faults[kind]));
    }

    // Without faults, every request of the workload is answered and one leader is enough. The second election is
    // the transfer after the run. The final requests of operators, which may replace that leader again, do not count.
    [Fact]
    public void Without_faults_everything_is_answered_under_one_leader()
    {
        int? elections = null;
        SimWorld world = SwarmWorlds.MakeSwarm(3_000, 5, zones: 0, FaultPlan.None, SwarmTraits.None, options => options with
        {
            CheckersOf = made => [new EndHook(() => elections ??= made.Result.Elections)],
        });
        SimulationResult result = world.Run(Duration.Seconds(30)).RequireSuccess();
        Assert.Equal(2, elections);
        Assert.Equal(result.Requests, result.Answered);
        AssertEach(FaultCounts.Kinds.ToArray(), kind => Assert.Equal(0, result.Faults[kind]));
    }

    // Runs an action when the logs are compared, which is before the final requests.
    private sealed class EndHook(Action look) : IChecker
    {
        public string Name => "closer";

        public void Ended(int server, in RaftSim.Raft.RaftStatus status, ReplicaLog log) => look();
    }

    // Runs an action at the first request of the workload.
    private sealed class FirstRequestHook(Action look) : IChecker
    {
        private bool _hasLooked;

        public string Name => "watcher";

        public void Requested(int server, ServerRequest request)
        {
            if (!_hasLooked)
            {
                _hasLooked = true;
                look();
            }
        }
    }
}
