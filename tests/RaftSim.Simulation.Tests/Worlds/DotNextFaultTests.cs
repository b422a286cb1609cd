using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Faults;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that faults have their intended effects on servers that run DotNext.</summary>
public sealed class DotNextFaultTests
{
    private static readonly Duration Span = Duration.Seconds(12);
    private static readonly SimOptions OnDotNext = new() { Engine = SimEngine.DotNext };

    /// <summary>Every kind of fault.</summary>
    public static TheoryData<FaultKind> Kinds => [.. FaultCounts.Kinds];

    [Theory]
    [MemberData(nameof(Kinds))]
    [Extended]
    [Slow]
    public void Every_kind_of_fault_takes_effect_and_is_survived(FaultKind kind)
    {
        SimWorld world = SwarmWorlds.MakeSwarm(
            1, null, null, FaultPlan.Of(kind), SwarmTraits.None, static usual => usual with { Engine = SimEngine.DotNext });

        SimulationResult result = world.Run(Duration.Seconds(20)).RequireSuccess();

        Assert.InRange(result.Faults[kind], 1, long.MaxValue);
    }

    // The network has no copy of a response that DotNext has read from a stream, so no server may get one as a message.
    [Fact]
    [Extended]
    [Slow]
    public void Every_trigger_event_occurs_and_no_response_of_a_stream_is_replayed()
    {
        HashSet<TriggerEvent> missing = [.. Enum.GetValues<TriggerEvent>()];
        HashSet<RaftMessageKind> inputs = [];
        for (ulong seed = 1; missing.Count > 0; seed++)
        {
            Assert.True(seed <= 100, $"no world has {string.Join(", ", missing)}");
            SimWorld world = new(seed, servers: 3, OnDotNext with
            {
                Configure = static (_, usual) => Processes.WithShortTimeouts(usual) with { SnapshotEntries = 40 },
            });
            world.Parts.Listeners.FaultTriggered += trigger => missing.Remove(trigger);
            world.Parts.Listeners.InputTaken += (_, in input) =>
                inputs.Add(input.Kind == ServerInputKind.Received ? input.Envelope.Message.Raft.Kind : default);

            // Leader churn replaces entries. It may also leave no leader whose appends the first triggered fault can follow.
            FaultKind other = (seed % 3) switch { 0 => FaultKind.TightSpot, 1 => FaultKind.Relay, _ => FaultKind.Remove };
            SimulationResult result = world.WithFaults(FaultPlan.Of(FaultKind.Ambush, other)).Run(Duration.Seconds(40));
            Assert.True(result.Violation is null or { Checker: "never-struck" }, result.ToString());
        }

        Assert.Contains(RaftMessageKind.HeartbeatReply, inputs);
        Assert.Empty(inputs.Intersect([RaftMessageKind.PreVoteReply, RaftMessageKind.VoteReply, RaftMessageKind.AppendReply]));
    }

    [Fact]
    public void The_steps_of_an_election_are_found_before_the_winner_has_replicated_anything()
    {
        SimWorld world = new(seed: 1, servers: 3, OnDotNext);
        int old = world.AwaitLeader();
        Term term = world.Status(old).Term;
        ElectionTracker tracker = new(world.Parts);
        List<(int Server, ElectionSteps Steps)> steps = [];
        world.Parts.Listeners.OfServers.Sent += (from, in envelope) => steps.Add((from, tracker.StepsIn(from, envelope)));

        world.Kill(old);
        Assert.True(world.RunUntil(() => steps.Exists(static step => step.Steps == ElectionSteps.Won), Span));
        int winner = steps.Find(static step => step.Steps == ElectionSteps.Won).Server;
        int voter = 3 - old - winner;
        Assert.Equal(term, world.Status(voter).LastTerm);

        Assert.Equal(winner, world.AwaitLeader());
        Assert.Equal(
            [(winner, ElectionSteps.Campaigned | ElectionSteps.Voted), (voter, ElectionSteps.Voted), (winner, ElectionSteps.Won)],
            steps.Where(static step => step.Steps != ElectionSteps.None));
    }

    [Fact]
    public void A_promotion_is_found_before_it_is_committed()
    {
        SimWorld world = new(seed: 1, servers: 3, OnDotNext with
        {
            Configure = static (_, usual) => Processes.WithShortTimeouts(usual),
        });
        int wiped = (world.AwaitLeader() + 1) % 3;
        MemberChangeTracker tracker = new(world.Parts);
        List<(int Server, bool IsCommitted)> promotions = [];
        world.Parts.Listeners.OfServers.Observe += (in seen) =>
        {
            tracker.Observe(seen);
            if (tracker.Promoted is int server)
            {
                promotions.Add((server, tracker.Change!.Index <= seen.Now.Commit));
            }
        };

        world.Wipe(wiped);
        world.Restart(wiped);

        Assert.True(world.RunUntil(() => promotions.Count > 0, Span * 3));
        Assert.True(world.RunUntil(() => world.Status(wiped).Configuration.IsVoter(world.Status(wiped).Self), Span));
        Assert.Equal([(wiped, false)], promotions);
    }

    // The leader restarts between the two entries of a removal. Every status then shows three voters, but two may be members.
    [Fact]
    public void The_budget_counts_the_members_that_no_configuration_shows_yet()
    {
        SimWorld world = new(seed: 1, servers: 3, OnDotNext);
        int leader = world.AwaitLeader();
        (int kept, int removed) = ((leader + 1) % 3, (leader + 2) % 3);
        world.RunFor(Duration.Seconds(1));
        FaultBudget budget = new(world.Parts, ignoresSuspects: true);
        Assert.True(budget.CanLoseDisk(kept));

        LogIndex last = world.Status(kept).LastIndex;
        world.Request(leader, new RemoveServerRequest(world.Status(removed).Self.Value, null));
        Assert.True(world.RunUntil(() => world.Status(kept).DurableIndex > last, Span));
        world.Kill(leader);
        world.Restart(leader);
        world.RunFor(Duration.Milliseconds(300));

        AssertEach(world.Servers, static server => Assert.Equal(3, server.Status.Configuration.VoterCount));
        Assert.False(budget.CanLoseDisk(kept));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_removed_server_returns(ulong seed) => Play(seed, servers: 3, InstallationFaults.RemoveAndReturn);

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_cluster_returns_with_its_volumes(int servers) => Play(seed: 1, servers, InstallationFaults.LoseVolumes);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_foreign_server_is_rejected(bool isOfOtherRegion)
    {
        World world = ForeignClusterFaults.WorldOf(
            1, SimEngine.DotNext, usual => isOfOtherRegion ? usual with { Region = "other", WaitToJoin = true } : usual);

        ForeignClusterFaults.RequireRejection(world, target: 1);

        AssertEach(world.Servers, static server => Assert.NotNull(server.Engine));
    }

    private static void Play(ulong seed, int servers, Action<InstalledCluster, Prng> story)
    {
        Prng random = new(seed);
        InstalledCluster cluster = new(random, servers, SimEngine.DotNext);

        story(cluster, random);

        Assert.True(cluster.IsComplete);
        AssertEach(cluster.World.Servers, static server => Assert.NotNull(server.Engine));
    }
}
