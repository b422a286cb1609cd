using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that health depends on which servers a leader can reach, and that fault-free clusters are healthy.</summary>
public sealed class ReachabilityTests
{
    [Fact]
    public void A_server_that_the_leader_cannot_reach_is_unhealthy()
    {
        SimWorld world = new(1, options: new SimOptions
        {
            Configure = (_, options) => options with
            {
                InitialAutopilot = AutopilotConfig.Default with { CleanupDeadServers = false },
            },
        });
        int leader = world.AwaitLeader();
        world.Await(() => Health(world) is { Healthy: true, FailureTolerance: 1 }, "a healthy cluster");
        world.Block(leader, world.Next(leader));

        ServerOptions options = world.Servers[leader].Options;
        world.RunFor(options.FailureTimeout + (options.AutopilotStateInterval * 3));
        for (int i = 0; i < 10; i++)
        {
            Assert.False(Health(world) is { Healthy: true } or { FailureTolerance: > 0 });
            world.RunFor(Duration.Seconds(10));
        }

        world.Heal();
        world.Await(() => Health(world) is { Healthy: true, FailureTolerance: 1 }, "a healthy cluster again");
    }

    [Fact]
    public void A_server_that_the_leader_cannot_reach_stays_out_until_it_can()
    {
        SimWorld world = new(2);
        int leader = world.AwaitLeader();
        int other = world.Next(leader);
        ServerId id = world.Status(other).Self;
        world.Await(() => Health(world) is { Healthy: true }, "a healthy cluster");
        world.Block(leader, other);
        world.Await(() => !world.Status(leader).Configuration.Contains(id), "the removal");
        for (int i = 0; i < 30; i++)
        {
            world.RunFor(Duration.Seconds(1));
            Assert.False(world.Status(leader).Configuration.Contains(id));
        }

        world.Heal();
        world.Await(() => world.Status(leader).Configuration.IsVoter(id), "its vote");
    }

    [Fact]
    public void A_newcomer_that_the_leader_cannot_reach_is_admitted_rarely()
    {
        SimWorld world = new(4, 4, new SimOptions { Newcomers = 1 });
        int leader = world.AwaitLeader();
        for (int server = 0; server < 3; server++)
        {
            world.Block(server, 3);
        }

        world.Admit();
        leader = world.AwaitLeader();
        int admissions = 0;
        bool wasThere = false;
        for (int i = 0; i < 90; i++)
        {
            world.RunFor(Duration.Seconds(1));
            bool isThere = world.Status(leader).Configuration.Servers.Length == 4;
            admissions += isThere && !wasThere ? 1 : 0;
            wasThere = isThere;
        }

        Assert.InRange(admissions, 0, 1);
    }

    [Fact]
    public void A_transfer_in_a_fault_free_cluster_leaves_it_healthy()
    {
        // With this delay, a request for stats can overtake the first heartbeat of a new leader.
        SimWorld world = new(3, options: new SimOptions
        {
            Network = LinkOptions.Calm with { DelayMean = Duration.Milliseconds(20) },
        });
        world.Await(() => Health(world) is { Healthy: true }, "a healthy cluster");
        for (int i = 0; i < 60; i++)
        {
            int old = world.AwaitLeader();
            world.Ask<TransferLeadershipReply>(old, new TransferLeadershipRequest(null, null));
            int leader = world.AwaitLeaderOtherThan(old);
            world.Await(() => Health(world) is not null, "a state");
            Assert.True(Health(world)!.Healthy, $"transfer {i} from server {old} to {leader}");
            world.RunFor(Duration.Milliseconds(700 * (i % 7)));
        }
    }

    private static AutopilotState? Health(SimWorld world) =>
        world.Leader is int leader ? world.Node(leader).AutopilotState : null;
}
