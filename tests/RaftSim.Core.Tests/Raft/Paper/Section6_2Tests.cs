using RaftSim.Raft;

namespace RaftSim.Core.Tests.Raft.Paper;

/// <summary>Dissertation §6.2: a leader steps down when it has lost its majority.</summary>
public sealed class Section6_2Tests
{
    // A leader steps down when it has not heard from a majority for an election timeout. §6.2.
    [Fact]
    public void A_leader_without_a_majority_steps_down()
    {
        var cluster = new TestCluster(5);
        TestServer leader = cluster.Elect(1);
        cluster.Cut([1, 2], [3, 4, 5]);

        cluster.Run(TestCluster.ElectionTimeout - Duration.Milliseconds(1));
        Assert.Equal(RaftRole.Leader, leader.Status.Role);

        cluster.Run(TestCluster.HeartbeatInterval * 2);
        Assert.NotEqual(RaftRole.Leader, leader.Status.Role);
        Assert.True(leader.Status.Leader.IsNone);
    }

    // A leader stays while a majority answers, even if other servers are away. §6.2.
    [Fact]
    public void A_leader_with_a_majority_stays()
    {
        var cluster = new TestCluster(5);
        TestServer leader = cluster.Elect(1);
        Term term = leader.Status.Term;
        cluster.Cut([1, 2, 3], [4, 5]);

        cluster.Run(TestCluster.ElectionTimeout * 20);

        Assert.Equal((RaftRole.Leader, term), (leader.Status.Role, leader.Status.Term));
    }

    // Answers of non-voters do not count towards the majority. §6.2, §4.2.1.
    [Fact]
    public void Non_voters_do_not_keep_a_leader()
    {
        var cluster = new TestCluster(voters: 3, nonVoters: 3);
        TestServer leader = cluster.Elect(1);
        cluster.Cut([1], [2, 3]);

        cluster.Run(TestCluster.ElectionTimeout * 2);

        Assert.NotEqual(RaftRole.Leader, leader.Status.Role);
    }

    // A single voter is its own majority. §6.2.
    [Fact]
    public void A_single_voter_stays_leader()
    {
        var cluster = new TestCluster(voters: 1, nonVoters: 2);
        TestServer leader = cluster.Elect(1);
        cluster.Isolate(1);

        cluster.Run(TestCluster.ElectionTimeout * 10);

        Assert.Equal(RaftRole.Leader, leader.Status.Role);
    }

    // A leader that can send but not receive is replaced, although its followers still hear from it. If it
    // stayed, they would refuse all other candidates forever. §6.2, §4.2.3.
    [Fact]
    public void A_leader_that_receives_no_messages_is_replaced()
    {
        var cluster = new TestCluster(3);
        TestServer leader = cluster.Elect(1);
        cluster.CutOneWay(2, 1);
        cluster.CutOneWay(3, 1);

        cluster.Run(TestCluster.ElectionTimeout * 8);

        Assert.NotNull(cluster.Leader);
        Assert.NotEqual(leader, cluster.Leader);
    }

    // A leader steps down if its disk hangs while the other servers continue to write. Not in the paper;
    // hashicorp/raft issue 503.
    [Fact]
    public void A_leader_with_a_hung_disk_steps_down()
    {
        TestServer leader = SingleServer.Leader();
        leader.Propose(1);
        MonoTime start = leader.Now;
        for (int i = 0; leader.Now < start + TestCluster.ElectionTimeout; i++)
        {
            Assert.Equal(RaftRole.Leader, leader.Status.Role);
            leader.Step(SingleServer.AppendReply(2, 2, 3));
            leader.Step(SingleServer.AppendReply(3, 2, 3));
            Assert.Equal(3UL, leader.Status.Commit.Value);
            leader.Sleep(TestCluster.HeartbeatInterval);
        }

        Assert.Equal((RaftRole.Follower, 2UL), (leader.Status.Role, leader.Status.DurableIndex.Value));
    }

    // A leader with a hanging disk also steps down if nothing can be committed, but another voter has written all
    // of its log. This happens when the majority waits for a server that needs a snapshot, which the leader cannot
    // send. Not in the paper; seed 5031637 of three servers.
    [Fact]
    public void A_leader_with_a_hung_disk_yields_to_a_voter_that_has_written_more()
    {
        TestServer leader = SingleServer.Leader();
        leader.Propose(1);
        for (Duration waited = Duration.Zero; waited < TestCluster.ElectionTimeout; waited += TestCluster.HeartbeatInterval)
        {
            Assert.Equal(RaftRole.Leader, leader.Status.Role);
            leader.Step(SingleServer.AppendReply(2, 2, 3));
            leader.Step(SingleServer.HeartbeatReply(3, 2));
            Assert.Equal(2UL, leader.Status.Commit.Value);
            leader.Sleep(TestCluster.HeartbeatInterval);
        }

        Assert.Equal((RaftRole.Follower, 2UL), (leader.Status.Role, leader.Status.DurableIndex.Value));
    }

    [Fact]
    public void A_leader_does_not_yield_to_a_non_voter()
    {
        TestServer leader = SingleServer.Leader();
        leader.Step(SingleServer.AppendReply(2, 2, 2));
        ProposeOutcome added = leader.Change(
            ConfigurationChangeKind.AddNonVoter, TestCluster.Id(4), TestCluster.Address(4), TestCluster.DiskOf(4));
        Assert.True(added.IsAccepted);
        leader.Propose(1);
        for (Duration waited = Duration.Zero; waited < TestCluster.ElectionTimeout * 3; waited += TestCluster.HeartbeatInterval)
        {
            leader.Step(SingleServer.AppendReply(4, 2, 4) with { AddedAt = added.First });
            leader.Step(SingleServer.HeartbeatReply(2, 2));
            leader.Sleep(TestCluster.HeartbeatInterval);
        }

        ProgressStatus newcomer = leader.Node.GetProgress().Single(p => p.Server == TestCluster.Id(4));
        Assert.Equal((RaftRole.Leader, 2UL, 4UL), (leader.Status.Role, leader.Status.DurableIndex.Value, newcomer.Match.Value));
    }

    // A leader stays if all disks are slow, because no other server would do better.
    [Fact]
    public void A_leader_stays_if_its_disk_is_no_slower_than_the_others()
    {
        TestServer leader = SingleServer.Leader();
        leader.Propose(1);
        for (int i = 0; i < 30; i++)
        {
            leader.Step(SingleServer.HeartbeatReply(2, 2));
            leader.Sleep(TestCluster.HeartbeatInterval);
        }

        Assert.Equal(RaftRole.Leader, leader.Status.Role);
        leader.Step(SingleServer.AppendReply(2, 2, 3));
        leader.Step(SingleServer.AppendReply(3, 2, 3));
        leader.Flush();
        Assert.Equal(3UL, leader.Status.Commit.Value);
        leader.Sleep(TestCluster.ElectionTimeout - Duration.Milliseconds(1));
        Assert.Equal(RaftRole.Leader, leader.Status.Role);
    }
}
