using RaftSim.Server;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests the checkers that require a leader to step down in time, and to confirm reads with a quorum.</summary>
public sealed class StepDownAndReadQuorumTests
{
    // A leader that outlasts the timeout without a majority, or with a hanging disk, is detected. The checker is given a
    // shorter timeout than the servers have.
    [Theory]
    [InlineData(true, "no majority has responded to it")]
    [InlineData(false, "its disk has not moved")]
    public void A_leader_that_steps_down_too_late_is_detected(bool isCutOff, string why)
    {
        SimWorld? world = null;
        StepDownChecker impatient = new(_ => new MonoTime(world!.Now.Nanos), _ => Duration.Milliseconds(300));
        world = new(seed: 3, servers: 3, new SimOptions { Checkers = [impatient] });
        world.RunFor(Duration.Seconds(5));
        int leader = world.Leader!.Value;
        if (isCutOff)
        {
            world.Isolate(leader);
        }
        else
        {
            world.StallDisk(leader, Duration.Seconds(10));
            world.Propose(leader, "never written here"u8.ToArray());
        }

        Violation found = Assert.Throws<SimulationFailedException>(() => world.RunFor(Duration.Seconds(1))).Result!.Violation!;
        Assert.Equal("leaders-resign", found.Checker);
        Assert.Contains(why, found.Explanation, StringComparison.Ordinal);
    }

    // A query must not be answered before a second of three voters has sent something.
    [Fact]
    public void A_read_that_no_majority_has_confirmed_is_detected()
    {
        SimWorld world = WorldWithLeader();
        int leader = world.Leader!.Value;
        ReadQuorum checker = new(world.Parts);
        SimRequest query = world.Request(leader, new QueryRequest(new byte[8], Stale: false));
        Assert.True(world.RunUntil(() => query.IsOver, Duration.Seconds(1)));
        ReplyObservation reply = new(leader, query.Request, query.Reply!) { AskedAt = query.AskedAt };

        Assert.Equal("reads-confirmed", Assert.Throws<ViolationException>(() => checker.Replied(reply)).Checker);
        checker.Sent((leader + 1) % 3, default);
        checker.Replied(reply);
    }

    private static SimWorld WorldWithLeader()
    {
        SimWorld world = new(seed: 3, servers: 3);
        world.RunFor(Duration.Seconds(5));
        return world;
    }
}
