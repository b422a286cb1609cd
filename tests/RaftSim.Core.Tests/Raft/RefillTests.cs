using RaftSim.Raft;
using static RaftSim.Core.Tests.Raft.TestCluster;

namespace RaftSim.Core.Tests.Raft;

/// <summary>Tests followers that return with an older copy of their disk.</summary>
public sealed class RefillTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_follower_is_refilled_and_makes_a_majority(bool isCompacted)
    {
        TestCluster cluster = new(3, configure: static options => options with { TrailingEntries = 0 });
        TestServer leader = cluster.Elect(1);
        Action rollBack = cluster[2].CopyDisk();
        LogIndex lost = Commit(cluster, leader);
        if (isCompacted)
        {
            leader.TakeSnapshot();
        }

        rollBack();
        cluster.Isolate(3);
        LogIndex next = leader.Propose(2).First;
        cluster.Run(HeartbeatInterval * 4);

        Assert.Equal((next, isCompacted), (leader.Status.Commit, cluster[2].DiskSnapshot is not null));
        Assert.Equal(Describe(leader), Describe(cluster[2]));
        Assert.Equal([new LogLoss(Id(2), lost)], LossesOf(leader));
    }

    // The copy is that of a deposed leader, whose uncommitted entries reach beyond the commit index.
    [Fact]
    public void A_follower_does_not_commit_the_replaced_entries_of_its_copy()
    {
        TestCluster cluster = new(3);
        cluster.Elect(2);
        cluster.Isolate(2);
        for (byte i = 0; i < 5; i++)
        {
            cluster[2].Propose(i);
        }

        cluster.Settle();
        Action rollBack = cluster[2].CopyDisk();
        cluster[2].Crash();
        TestServer leader = cluster.Elect(1);
        cluster.Heal();
        cluster.Run(HeartbeatInterval * 4);
        LogIndex lost = Commit(cluster, leader);

        rollBack();
        cluster.Run(HeartbeatInterval * 4);

        Assert.Equal(Describe(leader), Describe(cluster[2]));
        Assert.Equal([new LogLoss(Id(2), lost)], LossesOf(leader));
    }

    [Fact]
    public void A_void_acknowledgement_commits_nothing_even_if_it_arrives_again()
    {
        TestCluster cluster = new(5);
        TestServer leader = cluster.Elect(1);
        Action rollBack = cluster[2].CopyDisk();
        cluster.Cut([1], [3, 4, 5]);
        LogIndex index = leader.Propose(1).First;
        RaftMessage acknowledgement = Next(cluster, sent => sent.Kind == RaftMessageKind.AppendReply && sent.Index == index);
        cluster.Settle();

        rollBack();
        leader.Sleep(HeartbeatInterval);
        leader.Step(Next(cluster, static sent => sent.Reject));
        leader.Step(acknowledgement);
        cluster.Heal();
        cluster.Cut([1], [2, 4, 5]);
        cluster.Run(HeartbeatInterval * 4);

        Assert.Equal((index, index.Previous), (cluster[3].Status.DurableIndex, leader.Status.Commit));
    }

    [Fact]
    public void Each_loss_is_reported_once()
    {
        TestCluster cluster = new(3);
        TestServer leader = cluster.Elect(1);
        Action rollBack = cluster[2].CopyDisk();
        LogIndex lost = Commit(cluster, leader);
        for (int round = 0; round < 2; round++)
        {
            rollBack();
            leader.Sleep(HeartbeatInterval);
            RaftMessage rejection = Next(cluster, static sent => sent.Reject);
            cluster.Run(HeartbeatInterval * 4);
            leader.Step(rejection);

            Assert.Equal([new LogLoss(Id(2), lost)], LossesOf(leader));
            Assert.Equal(Describe(leader), Describe(cluster[2]));
        }
    }

    private static LogIndex Commit(TestCluster cluster, TestServer leader)
    {
        LogIndex index = leader.Propose(1).First;
        cluster.Settle();
        return index;
    }

    // Delivers messages until such a one is on its way, and returns it.
    private static RaftMessage Next(TestCluster cluster, Predicate<RaftMessage> matches)
    {
        while (true)
        {
            foreach (TestServer server in cluster.Servers.Values)
            {
                server.Flush();
            }

            cluster.Collect();
            if (cluster.Network.Exists(matches))
            {
                return cluster.Network.Find(matches);
            }

            cluster.Deliver(0);
        }
    }

    private static List<LogLoss> LossesOf(TestServer leader)
    {
        List<LogLoss> losses = [];
        while (leader.Node.TryTakeLogLoss(out LogLoss loss))
        {
            losses.Add(loss);
        }

        return losses;
    }

    private static IEnumerable<(LogIndex, Term)> Describe(TestServer server) =>
        server.Committed.Select(static entry => (entry.Index, entry.Term));
}
