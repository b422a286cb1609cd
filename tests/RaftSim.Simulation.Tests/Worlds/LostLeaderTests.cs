using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests requests that are still unanswered when the leader stops or crashes.</summary>
public sealed class LostLeaderTests
{
    [Fact]
    public void A_leader_that_stops_hands_leadership_over_first()
    {
        SimWorld world = new(seed: 31);
        int old = world.AwaitLeader();
        world.Commit(old, "before");
        Duration asked = world.Now;
        world.Shutdown(old);
        SimRequest[] writes = [.. Enumerable.Range(1, 2).Select(i => world.Begin((old + i) % 3, $"through another server {i}"))];

        int leader = world.AwaitLeaderOtherThan(old);
        world.Await(() => !world.IsUp(old) && writes.All(write => write.IsOver), "it is down, and the writes are answered");

        AssertWithin(Duration.Milliseconds(300), world.Now - asked);
        AssertEach(writes, write => Assert.IsType<CommandReply>(write.Reply));
        world.Commit(leader, "after");
        world.AwaitTally(4);
    }

    [Fact]
    public void A_leader_that_stops_answers_its_own_callers_first()
    {
        SimWorld world = new(seed: 32);
        int old = world.AwaitLeader();
        SimRequest[] writes = [.. Enumerable.Range(0, 5).Select(i => world.Begin(old, $"under way {i}"))];
        world.Shutdown(old);

        // This write is too late for the old leader, so the next one handles it.
        SimRequest late = world.Begin(old, "late");
        world.Await(() => !world.IsUp(old), "it is down");

        AssertEach(writes.Append(late), write => Assert.IsType<CommandReply>(write.Reply));
        world.AwaitLeader();
        world.AwaitTally(6);
    }

    [Fact]
    public void A_server_without_a_successor_stops_soon()
    {
        var lastWrite = Duration.Milliseconds(10);
        SimWorld three = new(seed: 33);
        int follower = three.Next(three.AwaitLeader());
        three.Shutdown(follower);
        Assert.True(three.RunUntil(() => !three.IsUp(follower), lastWrite));

        SimWorld one = new(seed: 33, servers: 1);
        one.AwaitLeader();
        one.Shutdown(0);
        Assert.True(one.RunUntil(() => !one.IsUp(0), lastWrite));

        SimWorld two = new(seed: 33, servers: 2);
        int leader = two.AwaitLeader();
        two.Crash(two.Next(leader));
        Duration asked = two.Now;
        two.Shutdown(leader);
        two.Await(() => !two.IsUp(leader), "it is down");
        AssertWithin(Duration.Milliseconds(1_010), two.Now - asked);
    }

    [Fact]
    public void Requests_survive_a_disk_failure_on_the_leader()
    {
        SimWorld world = new(seed: 41);
        int old = world.AwaitLeader();
        int follower = world.Next(old);
        world.Servers[old].ApplyMean = Duration.Seconds(60);
        SimRequest query = world.Request(follower, new QueryRequest(new byte[] { 1 }));
        world.RunFor(Duration.Milliseconds(100));
        world.FailNext(old, SimDiskFault.SyncFailure);
        SimRequest write = world.Begin(follower, "not synced by the leader");
        world.Await(() => query.IsOver && write.IsOver, "answers");
        Assert.IsType<QueryReply>(query.Reply);
        Assert.IsType<CommandReply>(write.Reply);
    }

    // A server still follows a leader that has given up, because a majority was out of reach. Its answer "not the leader"
    // is conclusive, so the write was certainly not done.
    [Fact]
    public void A_write_that_a_former_leader_refused_has_a_known_outcome()
    {
        SimWorld world = new(seed: 42, servers: 5);
        int old = world.AwaitLeader();
        int follower = world.Next(old);
        world.RunFor(Duration.Seconds(1));
        world.Partition([old, follower]);
        world.Await(() => world.Status(old).Role != RaftRole.Leader, "it gives up");
        Assert.Equal(world.Status(old).Self, world.Status(follower).Leader);
        SimRequest write = world.Begin(follower, "refused");
        world.Await(() => write.IsOver, "an answer");
        Assert.Equal(ServerErrorKind.NoLeader, Assert.IsType<ErrorReply>(write.Reply).Kind);
    }

    // The leader crashes before it receives a write from another server. That server sees in its own log that the
    // write was not applied, and the next leader applies it once.
    [Fact]
    public void A_write_that_was_certainly_not_applied_goes_to_the_next_leader()
    {
        SimWorld world = new(seed: 34);
        int old = world.AwaitLeader();
        int follower = world.Next(old);
        world.Block(follower, old);
        SimRequest write = world.Begin(follower, "lost on the way");
        world.RunFor(Duration.Milliseconds(20));
        world.Crash(old);

        int leader = world.AwaitLeaderOtherThan(old);
        Duration elected = world.Now;
        world.Await(() => write.IsOver, "an answer");

        Assert.IsType<CommandReply>(write.Reply);
        AssertWithin(Duration.Milliseconds(200), world.Now - elected);
        Assert.NotEqual(old, leader);
        world.AwaitTally(1);
    }

    // The same holds for writes that exist only at the end of a deposed leader's log.
    [Fact]
    public void A_write_that_only_the_old_leader_had_goes_to_the_next_one_when_it_returns()
    {
        SimWorld world = new(seed: 35);
        int old = world.AwaitLeader();
        world.Isolate(old);
        SimRequest[] writes = [.. Enumerable.Range(0, 8).Select(i => world.Begin(old, $"in vain {i}"))];
        world.AwaitLeaderOtherThan(old);
        world.Heal();
        Duration healed = world.Now;
        world.Await(() => writes.All(write => write.IsOver), "answers");

        AssertEach(writes, write => Assert.IsType<CommandReply>(write.Reply));
        AssertWithin(Duration.Seconds(1), world.Now - healed);
        world.AwaitTally(8);
    }

    [Fact]
    public void An_outcome_that_a_snapshot_hides_is_promptly_reported_as_unknown()
    {
        SimWorld world = new(seed: 36, servers: 5, new SimOptions
        {
            Configure = (_, options) => options with { SnapshotEntries = 10, TrailingEntries = 1 },
        });
        int old = world.AwaitLeader();
        int asked = world.Next(old);
        world.Block(old, asked);
        SimRequest write = world.Begin(asked, "done");
        world.RunFor(Duration.Milliseconds(50));
        world.Isolate(asked);
        world.Crash(old);
        int leader = world.AwaitLeaderOtherThan(old);
        for (int i = 0; i < 30; i++)
        {
            world.Commit(leader, $"into the snapshot {i}");
        }

        Assert.False(write.IsOver);
        world.Heal();
        Duration healed = world.Now;
        world.Await(() => write.IsOver, "an answer");

        Assert.Equal(ServerErrorKind.OutcomeUnknown, Assert.IsType<ErrorReply>(write.Reply).Kind);
        AssertWithin(Duration.Milliseconds(1_300), world.Now - healed);
        world.AwaitTally(31);
    }

    private static void AssertWithin(Duration limit, Duration took) => Assert.True(took <= limit, $"took {took}, not {limit}");
}
