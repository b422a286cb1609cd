using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Faults;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests how the first cluster forms: docs/internals/decisions/0002-forming-a-cluster.md.</summary>
public sealed class FormingTests
{
    // The server that writes the first configuration becomes leader at once, because no other leader could exist
    // for which it would have to wait.
    [Fact]
    public void A_new_cluster_has_a_leader_within_an_election_timeout()
    {
        SimWorld world = new(1, 5);
        world.RunFor(Duration.Milliseconds(500));
        Assert.NotNull(world.Leader);
    }

    // With leases, every server promises at its start not to vote for a while. This also holds for a new cluster,
    // which still gets a leader.
    [Fact]
    public void A_new_cluster_with_leases_gets_its_leader_later()
    {
        SimWorld world = new(1, 5, new SimOptions { Configure = (_, options) => options with { ReadLease = true } });
        world.RunFor(Duration.Milliseconds(500));
        Assert.Null(world.Leader);
        Assert.True(world.RunUntil(() => world.Leader is not null, Duration.Seconds(10)));
    }

    // Each pair of servers needs at most one announcement and one reply in each direction. More messages would
    // flood a cluster with hundreds of servers. This once happened, because each server wrote to all others whenever it
    // met a new one.
    [Fact]
    public void A_hundred_servers_form_a_cluster_with_four_announcements_per_pair()
    {
        const int servers = 100;
        SimWorld world = new(1, servers);
        Assert.True(world.RunUntil(() => world.Leader is not null, Duration.Seconds(10)));
        const int pairs = servers * (servers - 1) / 2;
        Assert.InRange(world.Network.Sent, 2 * pairs, (4 * pairs) + (20 * servers));
    }

    // A cluster forms even if announcements are lost. A server writes again to those that it has not met, and
    // answers every announcement.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_cluster_forms_over_a_network_that_loses_three_of_ten_messages(ulong seed)
    {
        SimWorld world = new(seed, 7, new SimOptions { Network = new LinkOptions { DropPerMille = 300 } });
        Assert.True(world.RunUntil(() => world.Leader is not null, Duration.Seconds(60)));
    }

    [Fact]
    public void Followers_without_a_log_form_no_second_cluster()
    {
        SimWorld world = WorldWithEmptyFollowers();

        // No message to its earlier installation reaches the first server, so only the two followers can prevent it.
        Array.ForEach([3, 4, 5, 6], other => world.Block(other, 0));
        world.Wipe(0);
        world.Restart(0);
        world.RunFor(Duration.Seconds(10));
        Assert.True(world.Node(0).Cluster.IsNone);

        world.Network.Rule = null;
        world.Heal();
        world.Await(() => world.Voters() == "0 1 2 3 4 5 6", "votes for all again");
    }

    // Faults leave a log on one server of each list. Otherwise these servers would treat their start as the first one.
    [Fact]
    public void Faults_do_not_empty_all_servers_of_a_list()
    {
        SimWorld world = WorldWithEmptyFollowers();
        FaultBudget budget = new(world.Parts, ignoresSuspects: true);
        Assert.True(budget.CanLoseDisk(4));
        Assert.False(budget.CanLoseDisk(0));

        // An outdated list is no protection, because a server gets the current one with its new disk.
        SimServer first = world.Servers[0];
        first.Options = first.Options with
        {
            Peers = [.. first.Options.Peers.Take(2), first.Options.Peers[2] with { Address = new("old:4647") }],
        };
        Assert.False(budget.CanLoseDisk(0));
    }

    // Servers 0 to 2 list only each other. Four more have joined them, and one of those leads. Servers 1 and 2 have new disks,
    // and no entry reaches them until the network's rule is reset.
    private static SimWorld WorldWithEmptyFollowers()
    {
        SimWorld world = new(seed: 4, servers: 7, new SimOptions { Newcomers = 4, NewcomersJoin = true });
        int first = world.AwaitLeader();
        world.Admit();
        world.Await(() => world.Voters() == "0 1 2 3 4 5 6", "votes for all");
        world.Request(first, new TransferLeadershipRequest(world.Status(3).Self.Value, null));
        Assert.Equal(3, world.AwaitLeaderOtherThan(first));
        world.Network.Rule = (_, to, envelope) =>
            to is 1 or 2 && envelope.Message.Raft.Kind is RaftMessageKind.Append or RaftMessageKind.Snapshot
                ? Verdict.Drop
                : Verdict.Keep;
        for (int server = 1; server <= 2; server++)
        {
            world.Wipe(server);
            world.Restart(server);
        }

        world.RunFor(Duration.Seconds(20));
        AssertEach([1, 2], server => Assert.Equal(
            (LogIndex.Zero, world.Status(3).Self), (world.Status(server).LastIndex, world.Status(server).Leader)));
        return world;
    }
}
