using RaftSim.Raft;

namespace RaftSim.Core.Tests.Raft.Paper;

/// <summary>
/// Dissertation §6.4.1: leases rest on a promise by every server. For an election timeout after it hears from a leader,
/// it does not help to elect another one.
/// </summary>
public sealed class Section6_4_1PromiseTests
{
    private static readonly Duration _tick = new(1);
    private static readonly Duration _almost = TestCluster.ElectionTimeout - _tick;

    // A server that starts may have made a promise before it stopped, so it grants neither votes nor pre-votes
    // for an election timeout. §6.4.1.
    [Theory]
    [InlineData(RaftMessageKind.PreVote)]
    [InlineData(RaftMessageKind.Vote)]
    public void A_server_that_starts_gives_no_vote_for_an_election_timeout(RaftMessageKind kind)
    {
        TestServer server = Follower();
        server.PassTo(server.Now + Duration.Seconds(5));
        server.Crash();
        MonoTime start = server.Now;

        server.PassTo(start + _almost);
        Assert.Empty(AskedBy(server, 3, term: 2, kind));
        Assert.Equal(1UL, server.Status.Term.Value);

        server.PassTo(start + TestCluster.ElectionTimeout);
        Assert.False(Assert.Single(AskedBy(server, 3, term: 2, kind)).Reject);
    }

    // The same holds for a vote in the term that the server already has. §6.4.1.
    [Fact]
    public void A_server_that_starts_gives_no_vote_in_its_own_term()
    {
        TestServer server = Follower(term: 4);

        Assert.True(Assert.Single(AskedBy(server, 3, term: 4)).Reject);
        server.PassTo(server.Now + TestCluster.ElectionTimeout);
        Assert.False(Assert.Single(AskedBy(server, 3, term: 4)).Reject);
    }

    // Without leases a server votes as soon as it starts, because no lease depends on it.
    [Fact]
    public void Without_leases_a_server_that_starts_votes_at_once()
    {
        TestServer server = SingleServer.Follower();
        server.Crash();

        Assert.False(Assert.Single(AskedBy(server, 3, term: 2)).Reject);
    }

    // A server that starts does not campaign for an election timeout either, because that would be a vote for
    // itself. This includes a single voter, which may have forgotten a promise, too. §6.4.1.
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_server_that_starts_does_not_campaign_for_an_election_timeout(int voters)
    {
        for (int i = 0; i < 100; i++)
        {
            TestServer server = Follower(voters);
            server.PassTo(server.Now + Duration.Seconds(i));
            server.Crash();
            MonoTime start = server.Now;

            server.Tick(start + _almost);

            Assert.Equal((RaftRole.Follower, 1UL), (server.Status.Role, server.Status.Term.Value));
        }
    }

    // After a restart a server repeats a vote that it has already granted, because it cannot have made a promise
    // since. §6.4.1, §3.4.
    [Fact]
    public void A_vote_given_before_the_start_stays_given()
    {
        TestServer server = SingleServer.Follower(term: 4, vote: 3, configure: WithLeases);

        Assert.False(Assert.Single(AskedBy(server, 3, term: 4)).Reject);
    }

    // A newer term makes a server forget its leader, but that leader still relies on the promise. The server
    // grants no vote in that term or a newer one for an election timeout after the leader's last message. §6.4.1.
    [Fact]
    public void A_newer_term_does_not_end_the_promise()
    {
        TestServer server = Follower();
        server.PassTo(server.Now + Duration.Seconds(5));
        server.Step(SingleServer.Heartbeat(2, 1));
        MonoTime heard = server.Now;
        server.TakeSent();

        // This answers a request from long ago.
        server.Step(SingleServer.PreVoteReply(server, 3, 5, reject: true));
        Assert.Equal((true, 5UL), (server.Status.Leader.IsNone, server.Status.Term.Value));

        server.PassTo(heard + _almost);
        Assert.True(Assert.Single(AskedBy(server, 3, term: 5)).Reject);
        Assert.Empty(AskedBy(server, 3, term: 6, RaftMessageKind.PreVote));
        Assert.Empty(AskedBy(server, 3, term: 6));

        server.PassTo(heard + TestCluster.ElectionTimeout);
        Assert.False(Assert.Single(AskedBy(server, 3, term: 5)).Reject);
    }

    // Every kind of message from a leader renews the promise to it. §6.4.1.
    [Theory]
    [InlineData(RaftMessageKind.Append)]
    [InlineData(RaftMessageKind.Heartbeat)]
    [InlineData(RaftMessageKind.Snapshot)]
    public void Every_message_of_a_leader_renews_the_promise(RaftMessageKind kind)
    {
        TestServer server = Follower();
        server.PassTo(server.Now + Duration.Seconds(5));
        server.Step(SingleServer.Append(from: 2, term: 1, index: 1, logTerm: 1) with { Kind = kind });
        server.Flush();
        server.TakeSent();
        server.Step(SingleServer.PreVoteReply(server, 3, 5, reject: true));

        server.PassTo(server.Now + _almost);
        Assert.Empty(AskedBy(server, 3, term: 6));
        server.PassTo(server.Now + _tick);
        Assert.False(Assert.Single(AskedBy(server, 3, term: 6)).Reject);
    }

    // A non-voter keeps the promise as well, because it votes for any candidate that considers it a voter.
    // §4.2.2, §6.4.1.
    [Fact]
    public void A_non_voter_keeps_the_promise()
    {
        var cluster = new TestCluster(voters: 2, nonVoters: 1, configure: WithLeases);
        cluster.Elect(1);
        cluster.Run(TestCluster.HeartbeatInterval);
        TestServer nonVoter = cluster[3];
        nonVoter.Step(SingleServer.PreVoteReply(nonVoter, 2, 9, reject: true) with { To = nonVoter.Id });
        nonVoter.Flush();
        nonVoter.TakeSent();

        nonVoter.Step(SingleServer.Vote(2, 10, 9, 9) with { To = nonVoter.Id });

        Assert.Empty(nonVoter.TakeSent());
        Assert.Equal(9UL, nonVoter.Status.Term.Value);
    }

    // A server votes in an election that the leader has requested, because that leader has given up its lease.
    // §3.10, §6.4.1.
    [Fact]
    public void A_vote_for_a_transfer_is_given_in_spite_of_the_promise()
    {
        TestServer server = Follower();
        server.Step(SingleServer.Heartbeat(2, 1));
        server.TakeSent();

        server.Step(SingleServer.Vote(3, 2, 1, 1) with { IsTransfer = true });
        server.Flush();

        Assert.False(Assert.Single(server.TakeSent()).Reject);
    }

    // The target of a leadership transfer campaigns in spite of its promise. §3.10, §6.4.1.
    [Fact]
    public void The_target_of_a_transfer_campaigns_in_spite_of_its_promise()
    {
        TestServer server = Follower();
        server.Step(SingleServer.Heartbeat(2, 1));
        server.Step(SingleServer.Heartbeat(2, 1) with { Kind = RaftMessageKind.TimeoutNow });

        Assert.Equal(RaftRole.Candidate, server.Status.Role);
    }

    // A leader that asks for votes no longer leads and has no lease. The promise to it then stops no votes,
    // neither for it nor for other servers. §6.4.1, §9.6.
    [Fact]
    public void A_leader_that_asks_for_votes_ends_the_promise_made_to_it()
    {
        TestServer server = Follower();
        server.Step(SingleServer.Heartbeat(2, 1));
        server.TakeSent();

        Assert.False(Assert.Single(AskedBy(server, 2, term: 2, RaftMessageKind.PreVote)).Reject);
        Assert.False(Assert.Single(AskedBy(server, 3, term: 2)).Reject);
    }

    // A late copy of the request with which the leader won its term ends no promise. §6.4.1.
    [Fact]
    public void A_late_request_of_the_leader_does_not_end_the_promise()
    {
        TestServer server = Follower();
        server.Step(SingleServer.Heartbeat(2, 1));
        AskedBy(server, 2, term: 1);

        Assert.Empty(AskedBy(server, 3, term: 2));
    }

    // A candidate of an older term still gets an answer with the newer term. Without it the candidate could never
    // take part again. §3.3.
    [Fact]
    public void A_request_of_an_older_term_is_answered_in_spite_of_the_promise()
    {
        TestServer server = Follower(term: 4);

        RaftMessage reply = Assert.Single(AskedBy(server, 3, term: 3, RaftMessageKind.PreVote));
        Assert.Equal((true, 4UL), (reply.Reject, reply.Term.Value));
    }

    // The promise costs only a delay. Servers that all start at the same time soon have a leader.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Servers_that_all_start_at_once_find_a_leader(ulong seed)
    {
        var cluster = new TestCluster(5, seed: seed, configure: WithLeases);
        cluster.Run(TestCluster.ElectionTimeout * 6);
        Assert.NotNull(cluster.Leader);
        foreach (TestServer server in cluster.Servers.Values)
        {
            server.Crash();
        }

        cluster.Run(TestCluster.ElectionTimeout * 6);

        Assert.True(Assert.IsType<TestServer>(cluster.Leader).Status.HasCommittedThisTerm);
    }

    private static RaftOptions WithLeases(RaftOptions options) => options with { ReadLease = true };

    private static TestServer Follower(int voters = 3, ulong term = 1) =>
        SingleServer.Follower(voters, term: term, configure: WithLeases);

    private static RaftMessage[] AskedBy(
        TestServer server, int from, ulong term, RaftMessageKind kind = RaftMessageKind.Vote)
    {
        server.Flush();
        server.TakeSent();
        server.Step(SingleServer.Vote(from, term, 9, 9) with { Kind = kind });
        server.Flush();
        return server.TakeSent();
    }
}
