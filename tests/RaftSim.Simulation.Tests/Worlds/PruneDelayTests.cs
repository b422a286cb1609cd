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
