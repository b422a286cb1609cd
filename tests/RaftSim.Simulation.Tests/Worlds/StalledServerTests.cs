using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that a server does not blame its peers for its own stalls, and still detects their failures.</summary>
public sealed class StalledServerTests
{
    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public Task A_pause_of_the_whole_cluster_fails_no_running_server(int servers) => new FaultTest().RunAsync(
        new(servers, 1, [FaultStep.PauseCluster(15_000), FaultStep.Crash(1), FaultStep.PauseCluster(1_500)]));

    [Fact]
    public void A_leader_that_outlasts_a_pause_does_not_fail_the_server_that_resumes_last()
    {
        (SimWorld world, int leader) = Start();
        Term term = world.Status(leader).Term;
        LogIndex configuration = world.Status(leader).ConfigurationIndex;

        PauseWithOneResponseInFlight(world, leader);
        world.RunFor(Duration.Seconds(15));
        bool wasFailed = world.RunUntil(
            () => world.Node(leader).Autopilot.GatherInputs(world.At(leader).TimeAt(world.Parts.Timeline.Now)).KnownServers
                .Any(static server => server.NodeStatus == NodeStatus.Failed), Duration.Seconds(5));

        Assert.False(wasFailed);
        Assert.Equal((term, configuration), (world.Status(leader).Term, world.Status(leader).ConfigurationIndex));
    }

    [Fact]
    public void A_pause_does_not_confirm_a_failure_for_force_leave()
    {
        (SimWorld world, int leader) = Start();
        int late = world.Next(leader);
        world.Pause(late, Duration.Seconds(1));
        world.RunFor(Duration.Milliseconds(100));
        SimRequest removal =
            world.Request(leader, new RemoveServerRequest(world.Status(late).Self.Value, null) { OnlyFailed = true });

        PauseWithOneResponseInFlight(world, leader, seconds: 3);
        world.Await(() => removal.IsOver, "the removal ends");

        Assert.Equal(ServerErrorKind.Refused, Assert.IsType<ErrorReply>(removal.Reply).Kind);
    }

    [Theory]
    [InlineData(120, 1)]
    [InlineData(700, 50)]
    public void A_leader_that_keeps_stalling_prunes_a_dead_server(int stalledMilliseconds, int runningMilliseconds)
    {
        (SimWorld world, int leader) = Start();
        world.Crash(world.Next(leader));

        for (Duration end = world.Now + Duration.Seconds(60); world.Now < end;)
        {
            world.Pause(leader, Duration.Milliseconds(stalledMilliseconds));
            world.RunFor(Duration.Milliseconds(stalledMilliseconds + runningMilliseconds));
        }

        Assert.Equal((leader, 2), (world.Leader, world.Members()));
    }

    // The two followers have swapped their states during the pause. Without the failed one, no quorum would remain.
    [Fact]
    public void A_leader_does_not_prune_by_what_it_knew_before_its_pause()
    {
        (SimWorld world, int leader) = Start();
        int returning = world.Next(leader);
        ServerId id = world.Status(returning).Self;
        world.Crash(returning);
        world.Await(
            () => world.Node(leader).Autopilot.State?.Find(id) is { Server.NodeStatus: NodeStatus.Failed }, "it has failed");
        world.RunFor(Duration.Milliseconds(300));
        Assert.Equal(3, world.Members());

        world.Crash(world.Next(returning));
        world.RunFor(Duration.Milliseconds(20));
        world.Pause(leader, Duration.Seconds(15));
        world.RunFor(Duration.Seconds(14));
        world.Restart(returning);
        world.RunFor(Duration.Seconds(10));

        Assert.True(world.Status(world.AwaitLeader()).Configuration.IsVoter(id));
    }

    [Fact]
    public void No_server_stalls_without_faults()
    {
        (SimWorld world, _) = Start();

        for (int server = 0; server < world.ServerCount; server++)
        {
            Assert.Equal(default, world.Node(server).Listening.Deadline(default, Duration.Zero));
        }
    }

    private static (SimWorld World, int Leader) Start()
    {
        SimWorld world = new(seed: 1);
        world.RunFor(Duration.Seconds(30));
        return (world, world.AwaitLeader());
    }

    // That response keeps the leader's quorum. The server after the leader resumes a little later than the others.
    private static void PauseWithOneResponseInFlight(SimWorld world, int leader, int seconds = 15)
    {
        int late = world.Next(leader);
        int prompt = world.Next(late);
        Duration pause = Duration.Seconds(seconds);
        world.Pause(late, pause + Duration.Milliseconds(400));
        world.Pause(prompt, Duration.Milliseconds(110));
        world.RunFor(Duration.Milliseconds(100));
        world.Pause(leader, pause);
        world.RunFor(Duration.Milliseconds(20));
        world.Pause(prompt, pause);
    }
}
