using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests the faults that scripts can cause on disks, links and single messages.</summary>
public sealed class FaultVerbTests
{
    // A leader with a stalled disk is replaced, although it could still send heartbeats (hashicorp/raft #503).
    // The documentation uses this example.
    [Fact]
    public void A_leader_with_a_stalled_disk_steps_down()
    {
        SimWorld world = new(seed: 503, servers: 3);
        int stalled = world.AwaitLeader();
        world.StallDisk(stalled, Duration.Seconds(60));
        world.Propose(stalled, "never written here"u8.ToArray());
        Assert.True(world.RunUntil(() => world.Leader is int leader && leader != stalled, Duration.Seconds(15)));
        world.Commit(world.AwaitLeaderOtherThan(stalled), "written by the others");
        Assert.Equal(1, world.Faults[FaultKind.StalledDisk]);
    }

    [Fact]
    public void A_rule_drops_the_message_that_it_matches()
    {
        (ulong Lost, ulong Sent, UInt128 Hash) with = Play(1);
        Assert.Equal(1UL, with.Lost);
        Assert.True(with.Sent > 1);
        Assert.Equal(with, Play(1));
        Assert.Equal(Play(0).Hash, Play(null).Hash);
        Assert.NotEqual(Play(0).Hash, with.Hash);

        static (ulong Lost, ulong Sent, UInt128 Hash) Play(ulong? lose)
        {
            SimWorld world = new(seed: 31);
            int leader = world.AwaitLeader();
            ulong lost = 0;
            ulong sent = 0;
            world.Network.Rule = lose is null ? null : (from, _, envelope) =>
            {
                bool isMeant = from != leader && envelope.Message.Kind == ServerMessageKind.Raft
                    && envelope.Message.Raft.Kind == RaftMessageKind.AppendReply;
                sent += isMeant ? 1UL : 0UL;
                if (!isMeant || lost == lose)
                {
                    return Verdict.Keep;
                }

                lost++;
                return Verdict.Drop;
            };
            world.Commit(leader, "a command");
            world.RunFor(Duration.Seconds(2));
            return (lost, sent, world.Result.TraceHash);
        }
    }

    [Fact]
    public void A_rule_delays_messages_until_the_faults_end()
    {
        SimWorld world = new(seed: 32);
        int leader = world.AwaitLeader();
        world.Network.Rule = (_, _, _) => Verdict.Delay(Duration.Milliseconds(100));
        Duration before = world.Now;
        world.Commit(leader, "slow");
        Assert.True(world.Now >= before + Duration.Milliseconds(200));
        world.Settle();
        Assert.Null(world.Network.Rule);
        Assert.Throws<ArgumentOutOfRangeException>(() => Verdict.Delay(new Duration(-1)));
    }

    [Fact]
    public void Invalid_arguments_are_refused()
    {
        SimWorld world = new(seed: 33);
        Assert.Throws<ArgumentOutOfRangeException>(() => world.SlowDisk(0, 0));
        Assert.Throws<ArgumentOutOfRangeException>(() => world.StallDisk(0, Duration.Zero));
        Assert.Throws<ArgumentException>(() => world.FailNext(0, SimDiskFault.Wipe));
        Assert.Throws<ArgumentOutOfRangeException>(() => world.SlowLink(0, 1, 1_000_001));
        Assert.Throws<ArgumentOutOfRangeException>(() => world.LimitLink(0, 1, 99));
        Assert.Throws<ArgumentException>(() => world.CutLink(1, 1));
        Assert.Throws<ArgumentOutOfRangeException>(() => world.ResetLink(0, 3));
        world.RunFor(Duration.Seconds(5));
        AssertEach(FaultCounts.Kinds.ToArray(), kind => Assert.Equal(0, world.Faults[kind]));
    }

    [Fact]
    public void After_the_faults_only_a_new_request_stops_a_server()
    {
        SimWorld world = new(seed: 1, servers: 3);
        int leader = world.AwaitLeader();
        int incarnation = world.Servers[leader].Incarnation;
        world.Shutdown(leader);
        world.Settle();
        world.RunFor(Duration.Seconds(5));
        Assert.True(world.IsUp(leader));
        Assert.NotEqual(incarnation, world.Servers[leader].Incarnation);

        world.Shutdown(leader);
        world.RunFor(Duration.Seconds(5));
        Assert.False(world.IsUp(leader));
    }

    // Even an idle follower needs a moment for its last write.
    [Fact]
    public void A_server_that_is_restarted_during_its_shutdown_comes_back()
    {
        SimWorld world = new(seed: 1, servers: 3);
        int follower = (world.AwaitLeader() + 1) % 3;
        world.RunFor(Duration.Seconds(1));
        int incarnation = world.Servers[follower].Incarnation;

        world.Shutdown(follower);
        world.Restart(follower);
        world.RunFor(Duration.Seconds(2));

        Assert.Equal((true, incarnation + 1), (world.IsUp(follower), world.Servers[follower].Incarnation));
    }
}
