using RaftSim.Raft;

namespace RaftSim.Core.Tests.Raft.Paper;

/// <summary>Dissertation §9.6 (pre-vote) and §4.2.3 (requests for votes do not depose a living leader).</summary>
public sealed class Section9_6Tests
{
    // A server that asks for pre-votes changes neither its term nor its vote, and writes nothing. §9.6.
    [Fact]
    public void A_pre_candidate_keeps_its_term()
    {
        TestServer server = SingleServer.Follower(term: 4);
        server.TickToDeadline();

        Assert.Equal((RaftRole.PreCandidate, 4UL), (server.Status.Role, server.Status.Term.Value));
        Assert.Equal(0, server.WritesUnderWay);
        RaftMessage[] requests = server.TakeSent();
        Assert.Equal([TestCluster.Id(2), TestCluster.Id(3)], requests.Select(m => m.To));
        AssertEach(requests, m => Assert.Equal((RaftMessageKind.PreVote, 5UL), (m.Kind, m.Term.Value)));
    }

    // A late answer to a request from before this server heard from its leader does not count: it could depose the
    // leader that the others hear. Within one time without a leader, late answers count. §9.6.
    [Theory]
    [InlineData(true, RaftRole.PreCandidate)]
    [InlineData(false, RaftRole.Candidate)]
    public void Answers_from_before_the_leader_returned_do_not_count(bool hasReturned, RaftRole expected)
    {
        TestServer server = SingleServer.Follower(term: 4);
        server.TickToDeadline();
        RaftMessage request = server.TakeSent()[0];
        if (hasReturned)
        {
            server.Step(SingleServer.Heartbeat(3, 4));
        }

        server.TickToDeadline();
        Assert.Equal(RaftRole.PreCandidate, server.Status.Role);
        server.Step(SingleServer.PreVoteReply(server, 2, 5) with { Round = request.Round });
        Assert.Equal(expected, server.Status.Role);
    }

    // A server that is asked to campaign does not wait for its election timer, but still asks for pre-votes
    // first. §9.6.
    [Fact]
    public void A_server_that_campaigns_at_once_asks_for_pre_votes()
    {
        TestServer server = SingleServer.Follower(term: 4);
        server.Node.Campaign(server.Now);
        server.Tick(server.Now);

        Assert.Equal((RaftRole.PreCandidate, 4UL), (server.Status.Role, server.Status.Term.Value));
        AssertEach(server.TakeSent(), m => Assert.Equal((RaftMessageKind.PreVote, 5UL), (m.Kind, m.Term.Value)));
        server.Node.Campaign(server.Now);
        server.Tick(server.Now);
        Assert.Empty(server.TakeSent());
    }

    // When the leader's process has ended, another server leads within a few heartbeat intervals. §9.6.
    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void A_leader_that_has_exited_is_replaced_quickly(int voters)
    {
        TestCluster cluster = WithoutLeader(voters);
        cluster.Run(TestCluster.HeartbeatInterval * 4);
        Assert.NotEqual(TestCluster.Id(1), cluster.Leader!.Id);
    }

    // If both remaining servers campaign at the same moment and split the votes, they soon try again. §3.4.
    [Fact]
    public void Split_votes_after_a_leader_exits_cost_little_time()
    {
        TestCluster cluster = WithoutLeader(voters: 3);
        MonoTime both = MonoTime.Max(cluster[2].Node.NextDeadline, cluster[3].Node.NextDeadline);
        cluster[2].Tick(both);
        cluster[3].Tick(both);
        cluster.DeliverUntil(() => cluster[2].Status.Role == RaftRole.Candidate && cluster[3].Status.Role == RaftRole.Candidate);
        cluster.Settle();
        Assert.Equal(TestCluster.Id(1), cluster.Leader!.Id);

        cluster.Run(TestCluster.HeartbeatInterval * 4);
        Assert.NotEqual(TestCluster.Id(1), cluster.Leader!.Id);
    }

    // A wrong report deposes no leader that the others hear, and the server soon follows it again. §9.6.
    [Fact]
    public void A_live_leader_stays_when_one_server_believes_that_it_has_exited()
    {
        TestCluster cluster = new(voters: 3);
        cluster.Elect(1);
        Term term = cluster[1].Status.Term;
        cluster[2].Node.ReportStopped(TestCluster.Id(1), cluster.Now);
        cluster.Run(TestCluster.ElectionTimeout * 3);

        Assert.Equal((TestCluster.Id(1), term), (cluster.Leader!.Id, cluster[2].Status.Term));
        Assert.Equal(TestCluster.Id(1), cluster[2].Status.Leader);
    }

    // A server that has made the promise behind leases keeps it, even if the leader's process has ended. §6.4.1.
    [Fact]
    public void A_promise_outlives_the_leader()
    {
        TestServer server = SingleServer.Follower(configure: options => options with { ReadLease = true });
        server.Step(SingleServer.Heartbeat(2, 1));
        MonoTime deadline = server.Node.NextDeadline;
        server.Node.ReportStopped(TestCluster.Id(2), server.Now);
        Assert.Equal((TestCluster.Id(2), deadline), (server.Status.Leader, server.Node.NextDeadline));
    }

    // A server does not campaign while it follows a leader, or without a vote in its configuration. §4.2.3.
    [Fact]
    public void A_server_that_follows_or_does_not_vote_does_not_campaign_at_once()
    {
        TestServer follower = SingleServer.Follower();
        follower.Step(SingleServer.Heartbeat(2, 1));
        follower.TakeSent();
        follower.Node.Campaign(follower.Now);
        follower.Tick(follower.Now);
        Assert.Equal(RaftRole.Follower, follower.Status.Role);
        Assert.Empty(follower.TakeSent());

        RaftNode outsider = new(
            new RaftOptions { Self = new("none"), Codec = TestCodec.Instance }, RecoveredState.Empty, new Prng(1), new(1_000));
        outsider.Campaign(new(2_000));
        Assert.Equal(RaftRole.Follower, outsider.Status.Role);
    }

    // A server that has made the promise behind leases does not campaign, even when asked to. §6.4.1.
    [Fact]
    public void A_server_that_has_promised_not_to_vote_does_not_campaign_at_once()
    {
        TestServer server = SingleServer.Follower(configure: options => options with { ReadLease = true });
        server.Node.Campaign(server.Now);
        server.Tick(server.Now);
        Assert.Equal(RaftRole.Follower, server.Status.Role);
        Assert.Empty(server.TakeSent());
    }

    // Answering a pre-vote changes nothing either, so a server can grant it to several candidates. §9.6.
    [Fact]
    public void Granting_a_pre_vote_changes_no_state()
    {
        TestServer server = SingleServer.Follower();
        RaftStatus before = server.Status;
        MonoTime deadline = server.Node.NextDeadline;

        server.Step(SingleServer.PreVote(2, 2, 1, 1));
        server.Step(SingleServer.PreVote(3, 2, 1, 1));

        AssertEach(server.TakeSent(), m => Assert.Equal((false, 2UL), (m.Reject, m.Term.Value)));
        Assert.Equal(before, server.Status);
        Assert.Equal(deadline, server.Node.NextDeadline);
        Assert.Equal(0, server.WritesUnderWay);
    }

    // An election starts only if a majority would vote for the candidate. §9.6.
    [Fact]
    public void A_majority_of_pre_votes_starts_the_election()
    {
        TestServer server = SingleServer.PreCandidate(voters: 5);
        server.Step(SingleServer.PreVoteReply(server, 2, 2));
        server.Step(SingleServer.PreVoteReply(server, 2, 2));
        server.Step(SingleServer.PreVoteReply(server, 3, 1, reject: true));
        Assert.Equal(RaftRole.PreCandidate, server.Status.Role);

        server.Step(SingleServer.PreVoteReply(server, 4, 2));
        Assert.Equal((RaftRole.Candidate, 2UL), (server.Status.Role, server.Status.Term.Value));
    }

    // A server that is cut off does not raise its term, and does not disturb the cluster when it returns. §9.6.
    [Fact]
    public void A_server_that_was_cut_off_rejoins_without_an_election()
    {
        var cluster = new TestCluster(3);
        TestServer leader = cluster.Elect(1);
        Term term = leader.Status.Term;
        cluster.Isolate(3);
        leader.Propose(1);
        cluster.Run(TestCluster.ElectionTimeout * 20);
        Assert.Equal((RaftRole.PreCandidate, term), (cluster[3].Status.Role, cluster[3].Status.Term));

        cluster.Heal();
        cluster.Run(TestCluster.ElectionTimeout * 3);

        Assert.Equal((RaftRole.Leader, term), (leader.Status.Role, leader.Status.Term));
        Assert.Equal(leader.Status.Commit, cluster[3].Status.Commit);
        Assert.Equal(leader.Id, cluster[3].Status.Leader);
    }

    // A server that hears from a leader does not help to depose it until an election timeout has passed without a
    // message. §4.2.3.
    [Theory]
    [InlineData(RaftMessageKind.PreVote)]
    [InlineData(RaftMessageKind.Vote)]
    public void Requests_for_votes_are_ignored_while_a_leader_lives(RaftMessageKind kind)
    {
        TestServer server = SingleServer.Follower();
        server.Step(SingleServer.Heartbeat(2, 1));
        server.TakeSent();

        server.PassTo(server.Now + (TestCluster.ElectionTimeout - Duration.Milliseconds(1)));
        server.Step(SingleServer.Vote(3, 2, 1, 1) with { Kind = kind });
        server.Flush();
        Assert.Empty(server.TakeSent());
        Assert.Equal(1UL, server.Status.Term.Value);

        server.PassTo(server.Now + Duration.Milliseconds(1));
        server.Step(SingleServer.Vote(3, 2, 1, 1) with { Kind = kind });
        server.Flush();
        Assert.False(Assert.Single(server.TakeSent()).Reject);
    }

    // A leader ignores requests for votes, too. The quorum check ensures that a leader without a majority steps
    // down. §4.2.3.
    [Fact]
    public void A_leader_ignores_requests_for_votes()
    {
        TestServer leader = SingleServer.Leader();

        leader.Step(SingleServer.PreVote(2, 3, 9, 2));
        leader.Step(SingleServer.Vote(2, 3, 9, 2));

        Assert.Equal((RaftRole.Leader, 2UL), (leader.Status.Role, leader.Status.Term.Value));
        Assert.Empty(leader.TakeSent());
    }

    // A leader that asks for votes no longer leads. Voters that followed it refuse neither it nor other
    // candidates for that reason. hashicorp/raft issue 606.
    [Fact]
    public void A_follower_grants_a_pre_vote_to_its_own_former_leader()
    {
        TestServer server = SingleServer.Follower();
        server.Step(SingleServer.Heartbeat(2, 1));
        server.TakeSent();

        server.Step(SingleServer.PreVote(2, 2, 1, 1));
        Assert.False(Assert.Single(server.TakeSent()).Reject);
        Assert.True(server.Status.Leader.IsNone);

        server.Step(SingleServer.PreVote(3, 2, 1, 1));
        Assert.False(Assert.Single(server.TakeSent()).Reject);
    }

    // A pre-candidate with an older term learns the newer one from a refusal and can win with it. §9.6.
    [Fact]
    public void A_pre_candidate_learns_a_newer_term_from_a_refusal()
    {
        TestServer voter = SingleServer.Follower(term: 7);
        voter.Step(SingleServer.PreVote(2, 5, 9, 4));
        RaftMessage refusal = Assert.Single(voter.TakeSent());
        Assert.Equal((true, 7UL), (refusal.Reject, refusal.Term.Value));

        TestServer candidate = SingleServer.PreCandidate(term: 4);
        candidate.Step(refusal with { From = TestCluster.Id(2), To = candidate.Id });
        Assert.Equal((RaftRole.Follower, 7UL), (candidate.Status.Role, candidate.Status.Term.Value));

        candidate.TickToDeadline();
        candidate.Flush();
        AssertEach(candidate.TakeSent(), m => Assert.Equal(8UL, m.Term.Value));
    }

    // A server with a newer term than its cluster is not excluded forever. It answers the leader's messages with
    // its term, and an election then gives all servers a common one.
    [Fact]
    public void A_server_with_a_newer_term_gets_back_in()
    {
        var cluster = new TestCluster(3);
        cluster.Elect(1);
        cluster.Isolate(3);
        TestServer ahead = cluster[3];
        ahead.Node.Step(SingleServer.Heartbeat(9, 50) with { To = ahead.Id }, ahead.Now);
        ahead.Pump();
        ahead.Flush();
        cluster.Run(TestCluster.ElectionTimeout * 3);
        cluster.Heal();

        cluster.Run(TestCluster.ElectionTimeout * 5);

        Assert.True(Assert.IsType<TestServer>(cluster.Leader).Status.Term.Value > 50);
        AssertEach(cluster.Servers.Values, s => Assert.Equal(cluster.Leader.Status.Commit, s.Status.Commit));
    }

    // When a leader dies, another server leads within a few timeouts. §3.4, §9.6.
    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    public void A_dead_leader_is_replaced_in_time(ulong seed)
    {
        var cluster = new TestCluster(3, seed: seed);
        cluster.Elect(1);
        cluster.Run(TestCluster.HeartbeatInterval);
        cluster.Isolate(1);

        cluster.Run(TestCluster.ElectionTimeout * 4);

        TestServer next = Assert.IsType<TestServer>(cluster.Leader);
        Assert.NotEqual(cluster[1].Id, next.Id);
        Assert.True(next.Status.HasCommittedThisTerm);
    }

    // All servers have heard that the process of the leader s1 has ended.
    private static TestCluster WithoutLeader(int voters)
    {
        TestCluster cluster = new(voters);
        cluster.Elect(1);
        cluster.Isolate(1);
        foreach (TestServer server in cluster.Servers.Values)
        {
            server.Node.ReportStopped(TestCluster.Id(1), cluster.Now);
        }

        return cluster;
    }
}
