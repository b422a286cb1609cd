using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using static RaftSim.Simulation.Tests.Worlds.PolicyWorlds;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests when leadership moves to a voter with a higher priority, and when it does not.</summary>
public sealed class LeaderPriorityTests
{
    private const string Three = "servers 3; leader-priority 2 s2; leader-priority 1 s1; autopilot CleanupDeadServers=false";

    public static TheoryData<ulong> Seeds => [1, 2, 3, 4, 5];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_returning_voter_leads_after_the_stabilization_time_and_one_transfer(ulong seed)
    {
        SimWorld world = WithoutBest(seed);
        ulong term = TermOf(world);

        world.Restart(2);

        AssertStays(world, leader: 1, seconds: 10);
        AssertMoves(world, leader: 2, seconds: 10);
        AssertStays(world, leader: 2, seconds: 60);
        Assert.Equal(term + 1, TermOf(world));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_graceful_stop_prefers_the_next_best_voter(ulong seed)
    {
        SimWorld world = Start("servers 5; leader-priority 2 s2; leader-priority 1 s3", seed);

        world.Shutdown(2);

        AssertMoves(world, leader: 3, seconds: 1);
    }

    // A host sends this request when it begins to stop.
    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_transfer_without_a_target_prefers_the_next_best_voter(ulong seed)
    {
        SimWorld world = Start("servers 5; leader-priority 2 s2; leader-priority 1 s3", seed);

        world.Request(2, new TransferLeadershipRequest(null, null));

        AssertMoves(world, leader: 3, seconds: 1);
    }

    [Theory]
    [InlineData("servers 3", 1, 2)]
    [InlineData("servers 3", 2, 1)]
    [InlineData("servers 5; leader-priority 3 s0; leader-priority 2 s2; leader-priority 1 s3", 2, 3)]
    public void A_transfer_without_a_target_chooses_again_if_its_voter_has_just_died(string scenario, int dead, int expected)
    {
        SimWorld world = Start(scenario);
        world.TransferTo(0);
        world.RunFor(Duration.Seconds(5));

        world.Kill(dead);
        world.Ask<TransferLeadershipReply>(0, new TransferLeadershipRequest(null, null));

        AssertStays(world, leader: expected, seconds: 60);
    }

    [Fact]
    public void A_transfer_without_a_target_succeeds_if_its_first_choice_wins_during_the_second_attempt()
    {
        SimWorld world = Start("servers 5; leader-priority 3 s0; leader-priority 2 s2; leader-priority 1 s3");
        world.Parts.Links.DelayLink(0, 2, Duration.Milliseconds(1100));
        world.Parts.Links.DelayLink(0, 3, Duration.Milliseconds(300));

        TransferLeadershipReply reply = world.Ask<TransferLeadershipReply>(0, new TransferLeadershipRequest(null, null));

        Assert.Equal(world.Status(2).Self, reply.To);
        AssertStays(world, leader: 2, seconds: 60);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_graceful_stop_does_not_prefer_the_farther_of_equal_voters(ulong seed)
    {
        Assert.False(SuccessorWith(far: 0) == 0 && SuccessorWith(far: 1) == 1, "the farther voter leads, whichever it is");

        int SuccessorWith(int far)
        {
            SimWorld world = Start("servers 3; leader-priority 1 s2", seed);
            world.Parts.Links.DelayLink(2, far, Duration.Milliseconds(5));
            world.RunFor(Duration.Seconds(1));
            world.Shutdown(2);
            world.Await(() => world.Leader is 0 or 1, "a successor");
            return world.AwaitLeader();
        }
    }

    [Fact]
    public void Equal_priorities_do_not_move_leadership()
    {
        SimWorld world = Start("servers 3; leader-priority -1 s0");

        Assert.NotEqual(0, world.AwaitLeader());
        AssertStays(world, world.AwaitLeader(), seconds: 400);
    }

    [Fact]
    public void An_operators_transfer_holds_for_five_minutes()
    {
        SimWorld world = Start(Three);

        world.TransferTo(0);
        world.RunFor(Duration.Milliseconds(500));

        AssertStays(world, leader: 0, seconds: 60);
        Assert.Equal(
            "will not transfer leadership to s2.global yet: its priority 2 is above the leader's 0, "
                + "but an operator's transfer holds for another 4m0s",
            world.OutlookOf(world.Status(2).Self));
        AssertStays(world, leader: 0, seconds: 239);
        AssertMoves(world, leader: 2, seconds: 5);
    }

    [Fact]
    public void A_voter_that_does_not_reach_the_others_does_not_get_leadership()
    {
        SimWorld world = WithoutBest(seed: 1);
        world.CutLink(0, 2);

        world.Restart(2);

        AssertStays(world, leader: 1, seconds: 60);
        Assert.EndsWith(
            "but it does not reach every voter that the leader reaches", world.OutlookOf(world.Status(2).Self),
            StringComparison.Ordinal);
        world.MendLink(0, 2);
        AssertMoves(world, leader: 2, seconds: 20);
    }

    [Fact]
    public void A_voter_that_crashes_whenever_it_leads_is_tried_less_and_less_often()
    {
        SimWorld world = Start("servers 3; leader-priority 1 s2");
        int crashes = 0;

        Duration end = world.Now + Duration.Seconds(900);
        while (world.RunUntil(() => world.Leader == 2, end - world.Now))
        {
            crashes++;
            world.Crash(2);
            world.AwaitLeader();
            world.Restart(2);
        }

        // Without a backoff, there would be about 70.
        Assert.InRange(crashes, 5, 14);
    }

    // MinQuorum keeps the older server a voter, so only its version tells against it.
    [Fact]
    public void An_upgrade_migration_is_not_fought()
    {
        SimWorld world = Start("servers 4; version 2.0.0; version 1.0.0 s0; leader-priority 1 s0; autopilot MinQuorum=4");

        Assert.NotEqual(0, world.AwaitLeader());
        AssertStays(world, world.AwaitLeader(), seconds: 400);
    }

    [Theory]
    [InlineData("replica s3", "it is a read replica")]
    [InlineData("replica s3; autopilot MinQuorum=4", "it is a read replica")]
    [InlineData("version 2.0.0; version 1.0.0 s3", "it is not a voter, and the cluster is upgrading to a newer version")]
    public void A_server_that_may_not_lead_is_explained(string lines, string reason)
    {
        SimWorld world = Start($"servers 4; leader-priority 1 s3; {lines}");

        Assert.EndsWith(
            $"will not transfer leadership to s3.global: its priority 1 is above the leader's 0, but {reason}",
            world.OutlookOf(world.Status(3).Self), StringComparison.Ordinal);
    }

    [Fact]
    public void A_standby_with_the_highest_priority_is_explained()
    {
        SimWorld world = Start("servers 6; zones 3");
        Configuration configuration = world.Status(world.AwaitLeader()).Configuration;
        int standby = Enumerable.Range(0, 6).First(server => !configuration.IsVoter(world.Status(server).Self));
        world.Kill(standby);
        SimServer restarted = world.At(standby);
        Dictionary<string, string> tags = new(restarted.Options.Meta) { [ServerTraits.PriorityTag] = "1" };
        restarted.Options = restarted.Options with { Meta = tags };
        world.Restart(standby);
        world.RunFor(Duration.Seconds(30));

        Assert.Equal(
            $"will not transfer leadership to s{standby}.global: its priority 1 is above the leader's 0, "
                + "but it is a standby of its zone, not a voter",
            world.OutlookOf(world.Status(standby).Self));
    }

    [Fact]
    public void A_server_that_awaits_its_promotion_is_explained()
    {
        SimWorld world = Start("servers 3; leader-priority 1 s2");
        ServerId best = world.Status(2).Self;
        world.Crash(2);
        world.Await(() => world.Leader is { } leader && !world.Status(leader).Configuration.Contains(best), "its removal");
        world.Restart(2);
        world.RunFor(Duration.Seconds(8));

        Assert.Matches(
            "^will be promoted.*; will not transfer leadership to s2.global yet: its priority 1 is above the leader's 0, "
                + "but it is not a voter$",
            world.OutlookOf(best));
    }

    [Fact]
    public void Leadership_stays_while_reconciliation_is_off()
    {
        SimWorld world = Start(Three, adjust: static (_, options) => options with { ReconciliationEnabled = false });

        world.TransferTo(0);

        AssertStays(world, leader: 0, seconds: 400);
    }

    [Fact]
    public void A_printed_scenario_keeps_both_settings()
    {
        SimScenario printed = SimScenario.Parse("servers 3\nleader-priority -2 s1\ntiming prune-delay=5m");

        SimScenario read = SimScenario.Parse(printed.ToString());

        Assert.Equal((-2, Duration.Seconds(300)), (read.Cluster.At(1).LeaderPriority, read.Cluster.Timing.PruneDelay));
    }

    private static SimWorld WithoutBest(ulong seed)
    {
        SimWorld world = Start(Three, seed);
        Assert.Equal(2, world.Leader);
        world.Crash(2);
        AssertMoves(world, leader: 1, seconds: 30);
        return world;
    }

    private static ulong TermOf(SimWorld world) => world.Status(world.AwaitLeader()).Term.Value;

    private static void AssertMoves(SimWorld world, int leader, int seconds) =>
        Assert.True(world.RunUntil(() => world.Leader == leader, Duration.Seconds(seconds)), $"s{world.Leader} leads");

    private static void AssertStays(SimWorld world, int leader, int seconds) =>
        Assert.False(world.RunUntil(() => world.Leader != leader, Duration.Seconds(seconds)), $"it moved at {world.Now}");
}
