using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests directed faults on clusters of three servers, whose outcome DotNext alone does not guarantee.</summary>
[Extended]
public sealed class EngineStoryTests
{
    // The other server has missed a write, so an election by these two would lose it.
    [Theory]
    [ClassData(typeof(SimEngines))]
    public void An_emptied_server_does_not_vote_as_its_old_self(string engine) => Run(engine, static world =>
    {
        (int leader, int behind, int emptied) = AwaitRoles(world);
        world.Kill(behind);
        world.Commit(leader, "x");

        world.Kill(leader);
        world.Wipe(emptied);
        world.Restart(behind);
        world.Restart(emptied);
        Assert.False(world.RunUntil(() => world.Leader is not null, Duration.Seconds(5)));

        world.Restart(leader);
        world.AwaitTally(1);
    });

    [Theory]
    [ClassData(typeof(SimEngines))]
    public void A_transfer_that_is_cut_short_leaves_every_server_able_to_lead(string engine) => Run(engine, static world =>
    {
        (int first, int target, int other) = AwaitRoles(world);
        world.Request(first, TransferTo(world, target));

        // The seeds cut the transfer at different points.
        world.RunFor(Duration.Microseconds(400 * (long)(world.Seed - 1)));
        world.Kill(first);

        int second = world.AwaitLeaderOtherThan(first);
        Lead(world, second == target ? other : target);
        Lead(world, second);
    });

    [Theory]
    [ClassData(typeof(SimEngines))]
    public void The_first_leader_may_fail_after_its_first_response(string engine) => Run(engine, static world =>
    {
        world.Parts.Links.DelayLink(0, 1, Duration.Milliseconds(100));
        world.Parts.Links.DelayLink(0, 2, Duration.Milliseconds(100));
        world.Parts.Links.DelayLink(1, 2, Duration.Milliseconds(100));
        int first = world.AwaitLeader();
        world.Commit(first, "x");

        world.Kill(first);

        world.AwaitLeaderOtherThan(first);
        world.AwaitTally(1);
    });

    // The new leader commits nothing before the other server has fetched a snapshot.
    [Theory]
    [ClassData(typeof(SimEngines))]
    public void A_majority_serves_if_its_follower_needs_a_snapshot(string engine) => Run(engine, static world =>
    {
        (int first, int second, int behind) = AwaitRoles(world);
        world.Kill(behind);
        for (int i = 0; i < 70; i++)
        {
            world.Commit(first, "x");
        }

        world.Kill(first);
        Assert.True(world.Status(second).LogStart.Index > world.Status(behind).LastIndex);
        world.Restart(behind);

        world.Commit(world.AwaitLeaderOtherThan(first), "x");
        world.AwaitTally(71);
    });

    [Theory]
    [ClassData(typeof(SimEngines))]
    public void A_majority_serves_if_the_longer_log_is_the_older_one(string engine) => Run(engine, static world =>
    {
        (int first, int second, int third) = AwaitRoles(world);
        world.Isolate(first);
        for (int i = 0; i < 15; i++)
        {
            world.Begin(first, "lost");
        }

        world.Commit(world.AwaitLeaderOtherThan(first), "x");
        world.Kill(third);
        world.Await(() => world.Status(first).Leader.IsNone && world.Status(second).Leader.IsNone, "no leader");
        Assert.True(world.Status(first).LastIndex > world.Status(second).LastIndex);

        world.Heal();

        Assert.Equal(second, world.AwaitLeader());
        world.Commit(second, "x");
    });

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(4)]
    [InlineData(8)]
    public void The_others_form_the_cluster_when_the_first_server_fails_after_some_messages(int messages) =>
        Run(SimEngine.DotNext.Name, world =>
        {
            int sent = 0;
            world.Network.Rule = (from, _, envelope) =>
                from == 0 && envelope.Message.Kind == ServerMessageKind.Raft && ++sent > messages ? Verdict.Drop : Verdict.Keep;
            world.Await(() => sent >= messages, "the messages of the first server");
            world.RunFor(Duration.Milliseconds(5));
            world.Crash(0);

            world.Commit(world.AwaitLeaderOtherThan(0), "x");

            world.Network.Rule = null;
            world.Restart(0);
            world.AwaitTally(1);
        });

    [Fact]
    public void A_first_server_that_reached_no_other_continues_when_it_returns() => Run(SimEngine.DotNext.Name, static world =>
    {
        bool hasSent = false;
        world.Network.Rule = (_, _, envelope) =>
        {
            hasSent |= envelope.Message.Kind == ServerMessageKind.Raft;
            return envelope.Message.Kind == ServerMessageKind.Raft ? Verdict.Drop : Verdict.Keep;
        };
        world.Await(() => hasSent, "a message of the first server");
        ClusterId formed = ClusterOf(0);
        Assert.False(formed.IsNone);
        world.Kill(0);
        world.Network.Rule = null;

        world.Restart(0);

        AwaitRoles(world);
        AssertEach([0, 1, 2], server => Assert.Equal(formed, ClusterOf(server)));

        ClusterId ClusterOf(int server) => world.Node(server).Cluster;
    });

    // Each request takes longer than an election timeout.
    [Theory]
    [InlineData(2, 300_000, false)]
    [InlineData(2, 300_000, true)]
    [InlineData(20, 30_000, false)]
    public void A_follower_catches_up_over_a_slow_link(int entries, int bytes, bool isReplica)
    {
        int voters = isReplica ? 2 : 3;
        SimWorld world = new(seed: 1, servers: 3, new()
        {
            Engine = SimEngine.DotNext,
            Configure = (server, options) => KeepDeadServers(isReplica && server == 2 ? options.WithNonVotingServer() : options),
        });
        world.WaitForHealth(health => health is { Healthy: true, Servers.Count: 3 } && health.Voters.Count == voters);
        int leader = world.AwaitLeader();
        Assert.NotEqual(2, leader);
        world.Kill(2);
        for (int i = 0; i < entries; i++)
        {
            world.Ask<CommandReply>(leader, new ProposeRequest(new byte[bytes]));
        }

        world.LimitLink(leader, 2, bytesPerSecond: 150_000);
        world.Restart(2);

        world.AwaitTally((ulong)entries);
    }

    private static void Run(string engine, Action<SimWorld> story) => SimWorld.RunSeeds(
        story,
        options: new()
        {
            Engine = SimEngines.Of(engine),
            Configure = static (_, options) => KeepDeadServers(options) with { SnapshotEntries = 20, TrailingEntries = 4 },
        },
        seeds: Repeats.Of(quick: 2, full: 20));

    private static ServerOptions KeepDeadServers(ServerOptions options) =>
        options with { InitialAutopilot = options.InitialAutopilot with { CleanupDeadServers = false } };

    private static (int Leader, int Second, int Third) AwaitRoles(SimWorld world)
    {
        world.WaitForHealth(static health => health is { Healthy: true, Voters.Count: 3 });
        int leader = world.AwaitLeader();
        return (leader, world.Next(leader), world.Next(world.Next(leader)));
    }

    private static TransferLeadershipRequest TransferTo(SimWorld world, int server) => new(world.Status(server).Self.Value, null);

    private static void Lead(SimWorld world, int server)
    {
        SimRequest? transfer = null;
        world.Await(Leads, $"server {server} as the leader");

        bool Leads()
        {
            if (world.Leader is int leader && leader != server && (transfer is null || world.Now > RetryTimeOf(transfer)))
            {
                transfer = world.Request(leader, TransferTo(world, server));
            }

            return world.Leader == server && world.Status(server).HasCommittedThisTerm;
        }

        static Duration? RetryTimeOf(SimRequest request) => request.AnsweredAt + Duration.Milliseconds(100);
    }
}
