using RaftSim.Autopilot;
using RaftSim.Server;
using static RaftSim.Simulation.Tests.Worlds.PolicyWorlds;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests what waits for the prune delay, and what does not.</summary>
public sealed class PruneDelayTests
{
    private const string Three = "servers 3; timing PruneDelay=5m";

    [Fact]
    public void A_failed_server_is_unhealthy_at_once_and_pruned_after_the_delay()
    {
        SimWorld world = Start(Three);

        (int dead, ServerId id) = CrashFollower(world);

        AssertKept(world, id, seconds: 8);
        Assert.True(world.Node(world.AwaitLeader()).AutopilotState is { Healthy: false, FailureTolerance: 0 });
        AssertKept(world, id, seconds: 52);
        Assert.Equal(
            $"will remove failed server s{dead}.global in 4m0s, unless it returns: it is marked as failed", world.OutlookOf(id));
        AssertKept(world, id, seconds: 239);
        AssertLosesVote(world, id, seconds: 12);
    }

    [Fact]
    public void A_returning_server_votes_at_once()
    {
        SimWorld world = Start(Three);
        (int dead, _) = CrashFollower(world);
        world.RunFor(Duration.Seconds(200));

        world.Crash(world.AwaitLeader());
        world.Restart(dead);

        Assert.True(world.RunUntil(() => world.Leader is not null, Duration.Seconds(5)));
    }

    [Fact]
    public void A_new_leader_without_the_setting_does_not_shorten_the_delay()
    {
        SimWorld world =
            Start(Three, adjust: static (server, options) => server == 2 ? options : options with { Meta = SortedTags.Empty });
        world.TransferTo(0);
        ServerId id = world.Status(2).Self;
        world.RunFor(Duration.Seconds(5));
        world.Crash(2);
        AssertKept(world, id, seconds: 100);

        world.TransferTo(1);

        AssertKept(world, id, seconds: 299);
        AssertLosesVote(world, id, seconds: 12);
    }

    [Fact]
    public void No_removal_is_announced_that_MinQuorum_will_prevent()
    {
        SimWorld world = Start($"{Three}; autopilot MinQuorum=3");

        (_, ServerId id) = CrashFollower(world);
        world.RunFor(Duration.Seconds(20));

        Assert.EndsWith("fewer than MinQuorum 3", world.OutlookOf(id), StringComparison.Ordinal);
    }

    [Fact]
    public void Force_leave_does_not_wait()
    {
        SimWorld world = Start(Three);
        (_, ServerId id) = CrashFollower(world);
        world.RunFor(Duration.Seconds(8));

        world.Request(world.AwaitLeader(), new RemoveServerRequest(id.Value, null) { OnlyFailed = true });

        AssertLosesVote(world, id, seconds: 2);
    }

    [Fact]
    public void A_leave_does_not_wait()
    {
        SimWorld world = Start(Three);
        int follower = world.Next(world.AwaitLeader());

        world.Request(follower, new LeaveRequest());

        AssertLosesVote(world, world.Status(follower).Self, seconds: 2);
    }

    [Fact]
    public void A_server_that_lost_its_disk_replaces_its_predecessor_without_waiting()
    {
        SimWorld world = Start(Three);
        (int dead, ServerId id) = CrashFollower(world);

        world.Wipe(dead);
        world.Restart(dead);

        AssertLosesVote(world, id, seconds: 20);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_standby_takes_over_without_waiting(bool isZoneLost)
    {
        SimWorld world = Start("servers 6; zones 3; timing PruneDelay=5m");
        (int dead, ServerId id) = CrashFollower(world);
        if (isZoneLost)
        {
            world.Crash((dead + 3) % 6);
        }

        AssertLosesVote(world, id, seconds: 40);

        world.RunFor(Duration.Seconds(20));
        Assert.Equal(1, world.Node(world.AwaitLeader()).AutopilotState!.FailureTolerance);
        Assert.Equal(6, world.Members());
    }

    [Fact]
    public void The_only_server_of_a_zone_keeps_its_vote_if_no_standby_can_take_it()
    {
        SimWorld world = Start($"{Three}; zones 3");

        (_, ServerId id) = CrashFollower(world);

        AssertKept(world, id, seconds: 299);
        AssertLosesVote(world, id, seconds: 12);
    }

    // Each batch of new servers starts after the old ones have stopped, or before. No step waits for a removal.
    [Theory]
    [Extended]
    [InlineData(3, 1, false, 0)]
    [InlineData(3, 1, false, 3)]
    [InlineData(3, 1, true, 0)]
    [InlineData(3, 1, true, 3)]
    [InlineData(3, 3, true, 3)]
    [InlineData(4, 1, false, 4)]
    [InlineData(5, 1, false, 0)]
    [InlineData(5, 2, false, 0)]
    [InlineData(5, 2, false, 5)]
    [InlineData(5, 5, true, 0)]
    public void Replacing_all_machines_restores_the_failure_tolerance(int servers, int batchSize, bool joinsFirst, int minQuorum)
    {
        List<string> lines = [$"servers {servers}", $"autopilot MinQuorum={minQuorum}"];
        int seconds = 0;
        foreach (int[] batch in Enumerable.Range(0, servers).Chunk(batchSize))
        {
            string[] stops = [.. batch.Select(static server => $"stop s{server}")];
            string join = $"add {batch.Length}";
            foreach (string step in joinsFirst ? stops.Prepend(join) : stops.Append(join))
            {
                seconds += 30;
                lines.Add($"at {seconds}s {step}");
            }
        }

        Run($"{string.Join(';', lines)}; for {seconds + 40}s; at {seconds + 30}s expect tolerance {(servers - 1) / 2}");
    }

    [Theory]
    [InlineData("at 10s stop s0; at 12s add 1; at 50s expect removed s0")]
    [InlineData("zones 3; at 10s stop s0; at 12s add 1 zone other; at 50s expect no-vote s0")]

    // The second new server votes before the first old one is pruned.
    [InlineData("at 5s add 1; at 20s add 1; at 36s stop s0; at 50s stop s1; at 80s expect voters 3")]

    // The new leader has seen neither of the others join.
    [InlineData("at 5s add 2; at 30s add 1; at 55s transfer leader s5; at 60s stop s0; at 80s stop s1; at 100s stop s2;"
        + "at 130s expect voters 3")]
    public void A_replaced_server_loses_its_vote_without_waiting(string steps) => Run($"servers 3; for 140s; {steps}");

    [Theory]
    [InlineData("servers 5; at 10s stop s0 s1; at 140s expect voters 5")]
    [InlineData("servers 7; at 10s stop s0 s1 s2; at 140s expect voters 7")]
    [InlineData("servers 4; autopilot MinQuorum=4; at 10s stop s0; at 140s expect voters 4")]
    [InlineData("servers 6; at 10s stop s0; at 12s stop s1; at 140s expect voters 5; at 140s expect vote s1")]
    [InlineData("servers 3; at 5s add 2; at 40s stop s0; at 140s expect voters 5")]
    [InlineData("servers 3; at 5s add 2; at 40s stop s0 s4; at 140s expect voters 5")]
    [InlineData("servers 3; at 5s add 2; at 320s stop s0 s1; at 380s expect voters 5")]
    [InlineData("servers 5; leader-priority 1 s4; at 5s add 2; at 40s stop s0 s1; at 80s stop s2 s3; at 140s expect voters 5")]
    public void A_rebooting_server_keeps_its_vote(string lines) => Run($"for 390s; {lines}");

    [Fact]
    public void A_newer_server_is_new_from_its_promotion_on() =>
        Run("servers 5; for 390s; at 5s add 2 version newer; at 320s stop s0 s1; at 380s expect removed s0 s1");

    [Fact]
    public void The_explanation_says_why_a_delay_ends_early()
    {
        SimWorld world = Start("servers 4; timing PruneDelay=5m");
        (int dead, ServerId id) = CrashFollower(world);

        world.RunFor(Duration.Seconds(8));

        Assert.Equal(
            $"will remove failed server s{dead}.global in the next round: it is marked as failed, "
                + "and keeping it for PruneDelay 5m0s would lower the failure tolerance",
            world.OutlookOf(id));
    }

    [Fact]
    public void The_countdown_of_a_second_failed_voter_ends_with_that_of_the_first()
    {
        SimWorld world = Start("servers 5; timing PruneDelay=5m");
        (int first, _) = CrashFollower(world);
        world.RunFor(Duration.Seconds(100));
        int second = Enumerable.Range(0, 5).First(server => server != first && server != world.AwaitLeader());
        ServerId id = world.Status(second).Self;

        world.Crash(second);
        world.RunFor(Duration.Seconds(20));

        Assert.StartsWith(
            $"will remove failed server s{second}.global in 3m0s, unless it returns", world.OutlookOf(id),
            StringComparison.Ordinal);
        AssertKept(world, id, seconds: 179);
        AssertLosesVote(world, id, seconds: 22);
    }

    private static void Run(string lines) =>
        SimScenario.Parse($"settled; timing PruneDelay=5m; {lines}".Replace(';', '\n')).Run().RequireSuccess();

    private static (int Number, ServerId Id) CrashFollower(SimWorld world)
    {
        int leader = world.AwaitLeader();
        int follower = Enumerable.Range(0, world.ServerCount)
            .First(server => server != leader && world.Status(leader).Configuration.IsVoter(world.Status(server).Self));
        ServerId id = world.Status(follower).Self;
        world.Crash(follower);
        return (follower, id);
    }

    private static void AssertKept(SimWorld world, ServerId id, int seconds) => Assert.False(LosesVote(world, id, seconds));

    private static void AssertLosesVote(SimWorld world, ServerId id, int seconds) => Assert.True(LosesVote(world, id, seconds));

    private static bool LosesVote(SimWorld world, ServerId id, int seconds) => world.RunUntil(
        () => world.Leader is int leader && !world.Status(leader).Configuration.IsVoter(id), Duration.Seconds(seconds));
}
