using RaftSim.Raft;

namespace RaftSim.Core.Tests.Raft.Paper;

/// <summary>Dissertation §3.3: terms.</summary>
public sealed class Section3_3Tests
{
    public static TheoryData<RaftRole> Roles => [RaftRole.Follower, RaftRole.PreCandidate, RaftRole.Candidate, RaftRole.Leader];

    // A server that sees a larger term adopts it, and a candidate or leader becomes a follower. §3.3.
    [Theory]
    [MemberData(nameof(Roles))]
    public void A_newer_term_makes_every_server_a_follower(RaftRole role)
    {
        TestServer server = In(role);

        server.Step(SingleServer.Append(from: 2, term: 7, index: 1, logTerm: 1));

        Assert.Equal((RaftRole.Follower, 7UL), (server.Status.Role, server.Status.Term.Value));
        Assert.Equal((TestCluster.Id(2), default), (server.Status.Leader, server.Status.Vote));
    }

    // A server refuses a request with an old term, answers with the current one, and changes nothing. §3.3.
    [Theory]
    [MemberData(nameof(Roles))]
    public void An_old_term_is_refused_with_the_current_one(RaftRole role)
    {
        TestServer server = In(role, term: 5);
        RaftStatus before = server.Status;

        server.Step(SingleServer.Append(from: 2, term: 4, index: 1, logTerm: 1, terms: [4]));
        server.Step(SingleServer.Heartbeat(2, 4));
        server.Step(SingleServer.Vote(3, 4, 9, 4));
        server.Step(SingleServer.PreVote(3, 4, 9, 4));

        RaftMessage[] replies = server.TakeSent();
        Assert.Equal(
            [
                RaftMessageKind.AppendReply, RaftMessageKind.HeartbeatReply, RaftMessageKind.VoteReply,
                RaftMessageKind.PreVoteReply,
            ],
            replies.Select(r => r.Kind));
        AssertEach(replies, r => Assert.Equal(before.Term, r.Term));
        AssertEach(replies.Where(r => r.Kind != RaftMessageKind.HeartbeatReply), r => Assert.True(r.Reject));
        Assert.Equal(before, server.Status);
    }

    // A stale leader learns of a newer term from a reply and steps down. §3.3.
    [Theory]
    [InlineData(RaftMessageKind.AppendReply)]
    [InlineData(RaftMessageKind.HeartbeatReply)]
    public void A_reply_with_a_newer_term_deposes_a_leader(RaftMessageKind kind)
    {
        TestServer server = SingleServer.Leader();

        server.Step(SingleServer.HeartbeatReply(3, 9) with { Kind = kind, Reject = true });

        Assert.Equal((RaftRole.Follower, 9UL), (server.Status.Role, server.Status.Term.Value));
        Assert.True(server.Status.Leader.IsNone);
    }

    // A server sends no message with a new term before that term is durable. §3.3 with figure 3.1, persistent
    // state.
    [Fact]
    public void A_new_term_is_sent_only_when_it_is_durable()
    {
        TestServer server = SingleServer.Follower();

        server.Step(SingleServer.Heartbeat(2, 7));
        server.Step(SingleServer.Append(from: 2, term: 7, index: 1, logTerm: 1));

        Assert.Empty(server.TakeSent());
        server.CompleteWrites();
        RaftMessage[] replies = server.TakeSent();
        Assert.Equal(2, replies.Length);
        AssertEach(replies, r => Assert.Equal(7UL, r.Term.Value));
    }

    // A server ignores a term so large that no cluster reaches it. Adopting it would make the server useless.
    // §3.3.
    [Fact]
    public void An_absurd_term_is_ignored()
    {
        TestServer server = SingleServer.Follower();

        server.Step(SingleServer.Append(2, ulong.MaxValue, 1, 1));
        server.Step(SingleServer.Vote(2, ulong.MaxValue - 1, 1, 1));

        Assert.Equal(1UL, server.Status.Term.Value);
        Assert.Empty(server.TakeSent());
    }

    private static TestServer In(RaftRole role, ulong term = 3)
    {
        TestServer server = role switch
        {
            RaftRole.Follower => SingleServer.Follower(term: term),
            RaftRole.PreCandidate => SingleServer.PreCandidate(term: term),
            RaftRole.Candidate => SingleServer.Candidate(term: term - 1),
            _ => SingleServer.Leader(term: term - 1),
        };
        Assert.Equal((role, term), (server.Status.Role, server.Status.Term.Value));
        return server;
    }
}
