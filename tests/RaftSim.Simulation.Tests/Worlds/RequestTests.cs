using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests the replies that callers get, especially if the outcome cannot be known.</summary>
public sealed class RequestTests
{
    [Fact]
    public void Stale_reads_need_no_leader()
    {
        SimWorld world = WithoutLeader(out int alone);
        SimRequest servers = world.Request(alone, new GetRaftConfigurationRequest(Stale: true));
        SimRequest settings = world.Request(alone, new GetAutopilotConfigRequest(Stale: true));
        Assert.Equal(world.Now, servers.AnsweredAt);
        Assert.Equal(world.Now, settings.AnsweredAt);
        RaftConfigurationReply reply = Assert.IsType<RaftConfigurationReply>(servers.Reply);
        Assert.Equal(3, reply.Servers.Count);
        Assert.DoesNotContain(reply.Servers, server => server.IsLeader);
        Assert.IsType<AutopilotConfigReply>(settings.Reply);
    }

    // A client that gives up after 5 s, like python-nomad, still gets a reply.
    [Fact]
    public void Without_a_leader_a_request_is_refused_after_the_hold_time()
    {
        SimWorld world = WithoutLeader(out int alone);
        SimRequest[] requests =
        [
            world.Begin(alone, "never"),
            world.Request(alone, new GetAutopilotHealthRequest()),
            world.Request(alone, new GetRaftConfigurationRequest(Stale: false)),
        ];
        world.Await(() => requests.All(request => request.IsOver), "refusals");
        AssertEach(requests, request =>
        {
            Assert.Equal(new ErrorReply(ServerErrorKind.NoLeader, "No cluster leader"), request.Reply);
            AssertTook(request, Duration.Milliseconds(4_500));
        });
    }

    [Fact]
    public void A_request_during_an_election_reaches_the_new_leader()
    {
        SimWorld world = WithoutLeader(out int alone);
        SimRequest request = world.Begin(alone, "patience");
        world.Restart(world.Next(alone));
        world.Await(() => request.IsOver, "an answer");
        Assert.IsType<CommandReply>(request.Reply);
    }

    // An isolated leader reports an unknown outcome if it cannot know. Here the command is not applied.
    [Fact]
    public void A_leader_that_is_cut_off_does_not_know_the_outcome()
    {
        SimWorld world = new(seed: 22);
        int old = world.AwaitLeader();
        world.Isolate(old);
        SimRequest request = world.Begin(old, "into the void");
        world.Await(() => request.IsOver, "an answer");
        Assert.Equal(ServerErrorKind.OutcomeUnknown, Assert.IsType<ErrorReply>(request.Reply).Kind);
        AssertTook(request, Duration.Seconds(10));

        world.Commit(world.AwaitLeaderOtherThan(old), "by the others");
        world.Heal();
        world.AwaitTally(1);
    }

    // A follower that no longer hears the leader gives the same reply. Here the command is applied.
    [Fact]
    public void A_follower_that_hears_nothing_does_not_know_the_outcome()
    {
        SimWorld world = new(seed: 23);
        int leader = world.AwaitLeader();
        int follower = world.Next(leader);
        world.Block(leader, follower);
        SimRequest request = world.Begin(follower, "heard by the leader");
        world.Await(() => request.IsOver, "an answer");
        Assert.Equal(ServerErrorKind.OutcomeUnknown, Assert.IsType<ErrorReply>(request.Reply).Kind);

        world.Heal();
        world.AwaitTally(1);
    }

    [Fact]
    public void A_follower_learns_the_outcome_from_its_own_log()
    {
        SimWorld world = new(seed: 24);
        int leader = world.AwaitLeader();
        int follower = world.Next(leader);
        world.Block(leader, follower);
        SimRequest request = world.Begin(follower, "heard by the leader");
        world.RunFor(Duration.Seconds(3));
        Assert.False(request.IsOver);
        world.Heal();
        world.Await(() => request.IsOver, "an answer");
        Assert.IsType<CommandReply>(request.Reply);
        Assert.True(request.AnsweredAt < request.AskedAt + Duration.Seconds(10));
    }

    [Fact]
    public void Requests_of_a_server_that_stops_are_lost()
    {
        SimWorld world = new(seed: 25);
        int leader = world.AwaitLeader();
        SimRequest request = world.Begin(leader, "too late");
        world.Crash(leader);
        Assert.True(request is { IsOver: true, IsLost: true, Reply: null });
        Assert.Throws<InvalidOperationException>(() => world.Begin(leader, "to nobody"));
    }

    [Fact]
    public void Removing_an_unknown_server_is_refused_by_name()
    {
        SimWorld world = new(seed: 26);
        int follower = world.Next(world.AwaitLeader());
        ErrorReply byId = world.Ask<ErrorReply>(follower, new RemoveServerRequest("nobody", null));
        ErrorReply byAddress = world.Ask<ErrorReply>(follower, new RemoveServerRequest(null, "s9:4647"));
        Assert.Equal(
            new ErrorReply(ServerErrorKind.NotFound, "id \"nobody\" was not found in the Raft configuration", true), byId);
        Assert.Equal(ServerErrorKind.NotFound, byAddress.Kind);
        Assert.Equal(3, world.Members());
    }

    // The servers check the time limits of requests four times a second.
    private static void AssertTook(SimRequest request, Duration span)
    {
        Duration took = request.AnsweredAt!.Value - request.AskedAt;
        Assert.True(took >= span && took <= span + Duration.Milliseconds(300), $"{request.Request} took {took}, not {span}");
    }

    // Creates a world in which two of three servers are down and the third one has no leader.
    private static SimWorld WithoutLeader(out int alone)
    {
        SimWorld world = new(seed: 21, servers: 3);
        int leader = world.AwaitLeader();
        world.Commit(leader, "before");
        alone = world.Next(leader);
        world.AwaitTally(1);
        world.Crash(world.Next(alone));
        world.Crash(leader);
        int last = alone;
        world.Await(() => world.Status(last).Leader.IsNone, "the leader is forgotten");
        Assert.NotEqual(RaftRole.Leader, world.Status(last).Role);
        return world;
    }
}
