using RaftSim.Raft;

namespace RaftSim.Core.Tests.Raft.Paper;

/// <summary>Dissertation §6.4: reads that see everything committed before them, without a write to the log.</summary>
public sealed class Section6_4Tests
{
    // A leader answers a read once a majority has answered a heartbeat that was sent after the request. §6.4,
    // step 3.
    [Fact]
    public void A_read_waits_for_a_majority()
    {
        TestServer leader = SingleServer.ReadyLeader(voters: 5);
        Assert.Equal(ProposeResult.Accepted, Read(leader, 7));
        RaftMessage[] sent = leader.TakeSent();
        Assert.Equal(4, sent.Count(m => m.Kind == RaftMessageKind.Heartbeat));
        ulong round = sent[0].Round;

        leader.Step(SingleServer.HeartbeatReply(2, 2) with { Round = round });
        Assert.Empty(leader.Reads);
        leader.Step(SingleServer.HeartbeatReply(3, 2) with { Round = round });

        Assert.Equal(new ReadReady(7, leader.Status.Commit), Assert.Single(leader.Reads));
    }

    // An answer to a heartbeat sent before the request does not confirm the read. §6.4.
    [Fact]
    public void An_earlier_heartbeat_confirms_nothing()
    {
        TestServer leader = SingleServer.ReadyLeader();
        Read(leader, 1);
        ulong first = leader.TakeSent()[0].Round;
        Read(leader, 2);

        // The second read waits for the end of the first round, and then gets a round of its own.
        Assert.DoesNotContain(leader.TakeSent(), m => m.Kind == RaftMessageKind.Heartbeat);
        leader.Step(SingleServer.HeartbeatReply(2, 2) with { Round = first });
        Assert.Equal([1UL], leader.Reads.Select(read => read.Context));
        RaftMessage next = leader.TakeSent().First(m => m.Kind == RaftMessageKind.Heartbeat);
        Assert.True(next.Round > first);

        leader.Step(SingleServer.HeartbeatReply(3, 2) with { Round = first });
        Assert.Single(leader.Reads);
        leader.Step(SingleServer.HeartbeatReply(3, 2) with { Round = next.Round });
        Assert.Equal([1UL, 2UL], leader.Reads.Select(read => read.Context));
    }

    [Fact]
    public void The_next_heartbeat_replaces_a_lost_round()
    {
        var cluster = new TestCluster(3);
        TestServer leader = cluster.Elect(1);
        Read(leader, 1);
        leader.TakeSent();
        Read(leader, 2);

        cluster.Run(TestCluster.HeartbeatInterval);

        Assert.Equal([1UL, 2UL], leader.Reads.Select(read => read.Context));
    }

    // A new leader refuses reads until it has committed an entry of its term, because it does not know the commit
    // index before that. §6.4, step 1; etcd issue 7331.
    [Fact]
    public void A_new_leader_refuses_reads_before_it_has_committed()
    {
        TestServer leader = SingleServer.Leader(terms: [2, 2], term: 2);
        Assert.Equal(ProposeResult.NoCommitThisTerm, Read(leader, 1));

        leader.Step(SingleServer.AppendReply(2, 3, 4));
        Assert.Equal(ProposeResult.Accepted, Read(leader, 1));
    }

    // A read returns the commit index at the time of the request, even if more entries are committed later. §6.4,
    // step 2.
    [Fact]
    public void A_read_shows_what_was_committed_when_it_was_asked_for()
    {
        TestServer leader = SingleServer.ReadyLeader();
        LogIndex commit = leader.Status.Commit;
        Read(leader, 1);
        ulong round = leader.TakeSent()[0].Round;
        leader.Propose(1);
        leader.Flush();
        leader.Step(SingleServer.AppendReply(2, 2, commit.Value + 1));
        Assert.True(leader.Status.Commit > commit);

        leader.Step(SingleServer.HeartbeatReply(2, 2) with { Round = round });

        Assert.Equal(commit, Assert.Single(leader.Reads).Index);
    }

    // A leader that was replaced answers no read, even if late confirmations arrive. §6.4.
    [Fact]
    public void A_leader_that_was_replaced_answers_nothing()
    {
        TestServer leader = SingleServer.ReadyLeader();
        Read(leader, 1);
        ulong round = leader.TakeSent()[0].Round;
        leader.Step(SingleServer.Heartbeat(2, 3));

        leader.Step(SingleServer.HeartbeatReply(2, 2) with { Round = round });
        leader.Step(SingleServer.HeartbeatReply(3, 2) with { Round = round });

        Assert.Empty(leader.Reads);
        Assert.Equal(ProposeResult.NotLeader, Read(leader, 2));
    }

    // Non-voters do not confirm a read, and a single voter needs no confirmation. §6.4, §4.2.1.
    [Fact]
    public void Only_voters_confirm()
    {
        var cluster = new TestCluster(voters: 2, nonVoters: 3);
        TestServer leader = cluster.Elect(1);
        cluster.Isolate(2);
        Read(leader, 1);
        cluster.Settle();
        Assert.Empty(leader.Reads);

        var alone = new TestCluster(voters: 1, nonVoters: 1);
        TestServer single = alone.Elect(1);
        Read(single, 1);
        Assert.Single(single.Reads);
    }

    // A leader that is cut off answers no read, and steps down. §6.4, §6.2.
    [Fact]
    public void A_leader_that_is_cut_off_answers_no_read()
    {
        var cluster = new TestCluster(3);
        TestServer leader = cluster.Elect(1);
        cluster.Isolate(1);
        Read(leader, 1);

        cluster.Run(TestCluster.ElectionTimeout * 4);

        Assert.Empty(leader.Reads);
        Assert.NotEqual(leader, cluster.Leader);
    }

    // A round that closely follows another asks only the majority that answered first, and needs all of its answers.
    [Fact]
    public void Rounds_in_quick_succession_go_to_the_fastest_majority()
    {
        TestServer leader = LeaderAfterRound();
        Read(leader, 2);
        RaftMessage[] sent = Heartbeats(leader);
        Assert.Equal([TestCluster.Id(3), TestCluster.Id(5)], sent.Select(m => m.To));

        leader.Step(SingleServer.HeartbeatReply(3, 2) with { Round = sent[0].Round });
        Assert.Single(leader.Reads);
        leader.Step(SingleServer.HeartbeatReply(5, 2) with { Round = sent[0].Round });
        Assert.Equal(2, leader.Reads.Count);
    }

    // If a server of that majority has failed, all servers are asked after 5 ms, not after a whole interval.
    [Fact]
    public void A_failed_server_of_the_fastest_majority_delays_a_read_only_briefly()
    {
        TestServer leader = LeaderAfterRound();
        Read(leader, 2);
        leader.TakeSent();
        Assert.Equal(leader.Now + Duration.Milliseconds(5), leader.Node.NextDeadline);

        leader.TickToDeadline();
        RaftMessage[] sent = Heartbeats(leader);
        Assert.Equal(4, sent.Length);
        leader.Step(SingleServer.HeartbeatReply(2, 2) with { Round = sent[0].Round });
        leader.Step(SingleServer.HeartbeatReply(4, 2) with { Round = sent[0].Round });
        Assert.Equal(2, leader.Reads.Count);
    }

    // A follower's request replaces the round only if both are a majority of voters and the leader knows what is committed.
    [Theory]
    [InlineData(3, 2, true, true)]
    [InlineData(4, 2, true, false)]
    [InlineData(3, 4, true, false)]
    [InlineData(3, 2, false, false)]
    public void A_request_of_a_voter_confirms_its_own_reads(int voters, int sender, bool hasCommitted, bool isConfirmed)
    {
        TestServer leader = hasCommitted ? SingleServer.ReadyLeader(voters) : SingleServer.Leader(voters);
        Read(leader, 1);

        leader.Node.RequestReadFor(TestCluster.Id(sender), 2, leader.Now);
        leader.Pump();

        Assert.Equal(isConfirmed ? [new ReadReady(2, leader.Status.Commit)] : [], leader.Reads);
    }

    private static TestServer LeaderAfterRound()
    {
        TestServer leader = SingleServer.ReadyLeader(voters: 5);
        Read(leader, 1);
        ulong round = leader.TakeSent()[0].Round;
        foreach (int server in (int[])[5, 3, 2, 4])
        {
            leader.Step(SingleServer.HeartbeatReply(server, 2) with { Round = round });
        }

        leader.TakeSent();
        return leader;
    }

    private static RaftMessage[] Heartbeats(TestServer leader) =>
        [.. leader.TakeSent().Where(m => m.Kind == RaftMessageKind.Heartbeat)];

    private static ProposeResult Read(TestServer server, ulong context)
    {
        ProposeResult result = server.Node.RequestRead(context, server.Now);
        server.Pump();
        return result;
    }
}
