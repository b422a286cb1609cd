using System.Text;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests requests whose answer takes a state machine longer than a request waits for a leader.</summary>
public sealed class SlowStateMachineTests
{
    private static readonly Duration _holdTime = Duration.Seconds(5);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_slow_query_is_answered(bool asksLeader)
    {
        SimWorld world = WorldWithLongTimeout(seed: 25);
        int leader = world.AwaitLeader();
        int asked = asksLeader ? leader : world.Next(leader);
        Slow(world, asked, Duration.Seconds(12));
        SimRequest query = world.Request(asked, new QueryRequest(new byte[] { 1 }));
        world.Await(() => query.IsOver, "an answer");
        Assert.IsType<QueryReply>(query.Reply);
        Assert.True(query.AnsweredAt > query.AskedAt + _holdTime);
    }

    [Fact]
    public void A_slow_query_survives_a_change_of_leader()
    {
        SimWorld world = WorldWithLongTimeout(seed: 26);
        int old = world.AwaitLeader();
        Slow(world, world.Next(old), Duration.Seconds(400));
        SimRequest query = world.Request(world.Next(old), new QueryRequest(new byte[] { 1 }));
        world.RunFor(_holdTime * 2);
        Assert.False(query.IsOver);
        world.Kill(old);
        Assert.True(world.RunUntil(() => query.IsOver, Duration.Seconds(500)));
        Assert.IsType<QueryReply>(query.Reply);
    }

    [Theory]
    [InlineData(true, true, "the state machine has not responded within 10s")]
    [InlineData(false, true, "the state machine has not responded within 10s")]
    [InlineData(false, false, "the leader has not responded within 10s")]
    public void A_query_that_takes_too_long_fails_with_the_reason(bool asksLeader, bool isHeard, string reason)
    {
        SimWorld world = new(seed: 27);
        int leader = world.AwaitLeader();
        int follower = world.Next(leader);
        Slow(world, asksLeader ? leader : follower, Duration.Seconds(6_000));
        if (!isHeard)
        {
            world.Block(follower, leader);
        }

        SimRequest query = world.Request(asksLeader ? leader : follower, new QueryRequest(new byte[] { 1 }));
        world.Await(() => query.IsOver, "an answer");
        Assert.Equal(reason, Assert.IsType<ErrorReply>(query.Reply).Text);
    }

    // Queries whose callers have given up still count, because the state machine has to answer them. So a queue that is
    // too long gets no longer.
    [Fact]
    public void An_overloaded_state_machine_refuses_further_queries()
    {
        SimWorld world = new(seed: 30, servers: 1);
        int server = world.AwaitLeader();
        Slow(world, server, Duration.Seconds(1_000));
        SimRequest last = world.Request(server, new QueryRequest(default));
        for (int i = 1; i < Limits.PendingRequestsMax; i++)
        {
            last = world.Request(server, new QueryRequest(default));
        }

        world.Await(() => last.IsOver, "the end of the wait");
        Assert.Equal(ServerErrorKind.NoLeader, Assert.IsType<ErrorReply>(last.Reply).Kind);
        Assert.Equal(ServerErrorKind.Busy, world.Ask<ErrorReply>(server, new QueryRequest(default)).Kind);
    }

    [Fact]
    public void A_slow_copy_of_the_state_is_not_dropped()
    {
        SimWorld world = WorldWithLongTimeout(seed: 28);
        int leader = world.AwaitLeader();
        Slow(world, leader, Duration.Seconds(40));
        SimRequest copy = world.Request(leader, new SaveSnapshotRequest(Stale: false));
        Assert.True(world.RunUntil(() => copy.IsOver, Duration.Seconds(500)));
        Assert.IsType<SavedPartReply>(copy.Reply);
    }

    [Fact]
    public void A_restore_waits_for_the_leaders_check()
    {
        SimWorld world = new(seed: 29);
        int leader = world.AwaitLeader();
        int follower = world.Next(leader);
        world.Commit(leader, "before");
        SavedPartReply saved = world.Ask<SavedPartReply>(follower, new SaveSnapshotRequest(Stale: false));
        LogIndex restore = world.Ask<CommandReply>(follower, new RestoreSnapshotRequest(
            new(RestoreVerb.Begin), Encoding.UTF8.GetBytes(saved.StateMachine))).Index;
        world.Ask<CommandReply>(follower, new RestoreSnapshotRequest(new(RestoreVerb.Write, restore), saved.Content));
        Slow(world, leader, Duration.Seconds(12));
        Assert.Contains(
            "was not verified",
            world.Ask<ErrorReply>(follower, new RestoreSnapshotRequest(new(RestoreVerb.Commit, restore, 1))).Text,
            StringComparison.Ordinal);
        world.Ask<CommandReply>(follower, new RestoreSnapshotRequest(new(RestoreVerb.Verify, restore, 1)));
        SimRequest commit = world.Request(follower, new RestoreSnapshotRequest(new(RestoreVerb.Commit, restore, 1)));
        world.Await(() => commit.IsOver, "an answer");
        Assert.True(commit.Reply is CommandReply, commit.Reply!.ToString());
    }

    private static SimWorld WorldWithLongTimeout(ulong seed) => new(seed, 3, new SimOptions
    {
        Configure = (_, options) => options with { RequestTimeout = Duration.Seconds(500) },
    });

    private static void Slow(SimWorld world, int server, Duration mean) => world.Servers[server].ApplyMean = mean;
}
