using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Tests.Worlds;
using static RaftSim.Simulation.Tests.Checkers.Forge;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests the liveness checkers of votes, commits and responses. The election timeout is one second here.</summary>
public sealed class ProgressCheckerTests
{
    private static readonly DiskId Own = new(1, 0);

    private readonly Forge _server = new(0);
    private readonly ResponseLiveness _replies;
    private MonoTime _now = new(5_000_000_000);
    private bool _couldAnswer = true;
    private bool _isCallerForgotten;

    public ProgressCheckerTests() =>
        _replies = new ResponseLiveness(_ => _now, _ => Duration.Seconds(1), _ => _couldAnswer, _ => _isCallerForgotten);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_vote_that_is_not_given_is_detected(bool hasOtherNews)
    {
        VoteLiveness checker = new(_ => _now, _ => Duration.Seconds(1), _ => false);
        checker.Observe(_server.Say(term: 3, configuration: Members([0, 1, 2]), append: [Entry(1, 3)]));
        Pass(1_000);
        checker.Received(0, Ask(term: 4, last: 1));
        string why = Caught(checker, () =>
        {
            if (hasOtherNews)
            {
                checker.Observe(_server.Say(term: 4));
            }

            Pass(1);
            checker.Received(0, Ask(term: 4, last: 1));
        });
        Assert.Contains("did not vote for id1", why, StringComparison.Ordinal);
    }

    // The leader of an earlier term must get an answer to its heartbeat, from which it learns the newer term.
    [Fact]
    public void An_outdated_leader_that_is_not_notified_is_detected()
    {
        _replies.Observe(_server.Say(term: 3, configuration: Members([0, 1, 2]), append: [Entry(1, 2)]));
        string why = Caught(_replies, () =>
        {
            for (int i = 0; i < 3; i++)
            {
                Pass(1_000);
                _replies.Received(0, Message(RaftMessageKind.Heartbeat, from: 1, term: 2));
            }
        });
        Assert.Contains("has not notified id1 of term 3", why, StringComparison.Ordinal);
    }

    [Fact]
    public void A_vote_that_is_not_required_is_not_expected()
    {
        VoteLiveness checker = new(_ => _now, _ => Duration.Seconds(1), _ => false);
        checker.Observe(_server.Say(term: 3, configuration: Members([0, 1, 2]), append: [Entry(1, 3)]));
        Pass(1_000);
        checker.Received(0, Ask(term: 4, last: 1));
        checker.Observe(_server.Say(term: 4, vote: "id1"));
        Pass(1);
        checker.Received(0, Ask(term: 4, last: 1, from: 2));
        Pass(1);
        checker.Received(0, Ask(term: 5, last: 0));
        Pass(1);
        checker.Received(0, Ask(term: 5, last: 1));
        checker.Received(0, Ask(term: 6, last: 1, from: 2));
        Pass(1);
        checker.Observe(WithStatus(_server.Say(), _server.Say().Now with { Leader = new("id1") }));
        checker.Received(0, Message(RaftMessageKind.Heartbeat, 1, term: 4));
        Pass(999);
        checker.Received(0, Ask(term: 5, last: 1));
        Pass(1);
        checker.Received(0, Message(RaftMessageKind.Heartbeat, 1, term: 4));
    }

    // No false alarm if a leader writes an entry in the step in which it is asked for its vote, so that its log is newer.
    [Fact]
    public void A_leader_that_writes_before_it_is_asked_need_not_vote()
    {
        VoteLiveness checker = new(_ => _now, _ => Duration.Seconds(1), _ => false);
        checker.Observe(_server.Say(term: 3, role: RaftRole.Leader, configuration: Members([0, 1, 2]), append: [Entry(1, 3)]));
        Pass(1_000);
        Envelope call = Ask(term: 4, last: 1);
        checker.Received(0, call with { Message = ServerMessage.Of(call.Message.Raft with { IsTransfer = true }) });
        checker.Observe(_server.Say(term: 4, role: RaftRole.Follower, append: [Entry(2, 3)]));
    }

    // No false alarm if a request arrives late, from an address that the candidate is known to have left.
    [Fact]
    public void A_request_from_a_former_address_need_not_get_a_vote()
    {
        VoteLiveness checker = new(_ => _now, _ => Duration.Seconds(1), _ => false);
        checker.Observe(_server.Say(term: 3, configuration: Members([0, 1, 2]), append: [Entry(1, 3)]));
        Pass(1_000);
        Envelope late = Ask(term: 4, last: 1);
        Announcement moved =
            new() { Name = "s1", Region = "global", Version = "0.2.0", RaftProtocol = 3, IsEmpty = false, PeerListHash = 0 };
        checker.Received(0, late with { FromAddress = new("moved:4647"), Message = ServerMessage.Of(moved) });
        checker.Received(0, late);
        Pass(1);
        checker.Received(0, late);
        Assert.False(checker.HasJudged);
    }

    [Fact]
    public void A_missing_commit_is_detected()
    {
        CommitLiveness checker = new(_ => _now);
        checker.Observe(_server.Say(term: 3, role: RaftRole.Leader, configuration: Members([0, 1, 2]), append: [Entry(1, 3)]));
        Pass(1);
        checker.Received(0, Message(RaftMessageKind.AppendReply, 1, term: 3, index: 1));
        Pass(1);
        Assert.Contains(
            "a majority has its log up to 1, but has committed it only up to 0",
            Caught(checker, () => checker.Received(0, Message(RaftMessageKind.HeartbeatReply, 1, term: 3))),
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_reply_of_an_earlier_membership_changes_nothing()
    {
        CommitLiveness checker = new(_ => _now);
        checker.Observe(_server.Say(
            term: 3, role: RaftRole.Leader, configuration: Members([0, 1, 2, 3, 4]), append: [Entry(1, 3)]));
        Envelope reply = Message(RaftMessageKind.AppendReply, 1, term: 3, index: 1);
        checker.Received(0, reply);
        checker.Received(0, reply with { Message = ServerMessage.Of(reply.Message.Raft with { AddedAt = new(77) }) });
        checker.Received(0, Message(RaftMessageKind.AppendReply, 2, term: 3, index: 1));
        Pass(1);
        Caught(checker, () => checker.Received(0, Message(RaftMessageKind.HeartbeatReply, 1, term: 3)));
    }

    [Fact]
    public void A_commit_that_is_not_required_is_not_expected()
    {
        CommitLiveness checker = new(_ => _now);
        checker.Observe(_server.Say(
            term: 3, role: RaftRole.Leader, configuration: Members([0, 1, 2]), append: [Entry(1, 2), Entry(2, 3)]));
        Pass(1);
        checker.Received(0, Message(RaftMessageKind.AppendReply, 1, term: 3, index: 1));
        Pass(1);
        checker.Received(0, Message(RaftMessageKind.AppendReply, 2, term: 3, index: 2, disk: new(1, 9)));
        Pass(1);
        checker.Received(0, Message(RaftMessageKind.AppendReply, 1, term: 3, index: 2));
        checker.Observe(_server.Say(commit: 2));
        Pass(1);
        checker.Received(0, Message(RaftMessageKind.HeartbeatReply, 1, term: 3));
    }

    [Theory]
    [InlineData(RaftMessageKind.Heartbeat, RaftMessageKind.HeartbeatReply)]
    [InlineData(RaftMessageKind.Append, RaftMessageKind.AppendReply)]
    public void A_leader_without_an_answer_is_detected(RaftMessageKind asked, RaftMessageKind result)
    {
        ServerObservation seen = _server.Say(term: 3, configuration: Members([0, 1, 2]));
        _replies.Observe(WithStatus(seen, seen.Now with { Leader = new("id1") }));
        Pass(1);
        _replies.Received(0, Message(asked, 1, term: 3));
        _replies.Sent(0, Carry(new RaftMessage { Kind = result, From = new("id0"), To = new("id1"), Term = new(3) }, Own));
        PassTwice();
        _replies.Received(0, Message(asked, 1, term: 3));
        _couldAnswer = false;
        PassTwice();
        _couldAnswer = true;
        Assert.Contains("has not replied to id1", Caught(_replies, PassTwice), StringComparison.Ordinal);

        void PassTwice()
        {
            Pass(1_000);
            _replies.Received(0, Message(RaftMessageKind.PreVote, 2, term: 4));
            Pass(1);
            _replies.Received(0, Message(RaftMessageKind.PreVote, 2, term: 4));
        }
    }

    // A follower need not answer an Append if the leader shows later that it knows the follower's log. The network may
    // have refused the answer, and the leader asks again only if it needs one.
    [Theory]
    [InlineData(4, false)]
    [InlineData(5, true)]
    public void An_answer_that_the_leader_no_longer_needs_is_not_expected(ulong known, bool isSettled)
    {
        ServerObservation seen = _server.Say(term: 3, configuration: Members([0, 1, 2]));
        _replies.Observe(WithStatus(seen, seen.Now with { Leader = new("id1") }));
        Pass(1);
        _replies.Received(0, Message(RaftMessageKind.Append, 1, term: 3, index: 5));
        Envelope heartbeat = Carry(
            new RaftMessage
            {
                Kind = RaftMessageKind.Heartbeat, From = new("id1"), To = new("id0"), Term = new(3), Commit = new(known),
            },
            new DiskId(1, 1),
            Own) with { FromAddress = new("s1:1") };
        _replies.Received(0, heartbeat);
        _replies.Sent(0, Carry(
            new RaftMessage { Kind = RaftMessageKind.HeartbeatReply, From = new("id0"), To = new("id1"), Term = new(3) }, Own));
        Pass(1_000);
        _replies.Received(0, Message(RaftMessageKind.PreVote, 2, term: 4));
        Pass(1);
        if (isSettled)
        {
            _replies.Received(0, Message(RaftMessageKind.PreVote, 2, term: 4));
        }
        else
        {
            Caught(_replies, () => _replies.Received(0, Message(RaftMessageKind.PreVote, 2, term: 4)));
        }
    }

    // A forgotten caller is detected one step after the step in which the reply was due.
    [Fact]
    public void A_forgotten_caller_is_detected()
    {
        _replies.Observe(_server.Say(term: 3, configuration: Members([0, 1, 2])));
        _isCallerForgotten = true;
        Pass(1);
        _replies.Received(0, Message(RaftMessageKind.PreVote, 2, term: 4));
        Pass(1);
        Assert.Contains(
            "has not replied to a client",
            Caught(_replies, () => _replies.Received(0, Message(RaftMessageKind.PreVote, 2, term: 4))),
            StringComparison.Ordinal);
    }

    // A leader and a follower that exchange no messages although they could are detected. Here they do, but the
    // checker is not notified.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Servers_that_do_not_reconnect_are_detected(bool isCut)
    {
        SimWorld world = new(seed: 651);
        int leader = world.AwaitLeader();
        Reconnections checker = new(world.Parts);
        Duration bound = world.Servers[leader].Options.ElectionTimeout * 5;
        if (isCut)
        {
            world.Block(leader, world.Next(leader));
            world.Block(leader, world.Next(world.Next(leader)));
        }

        checker.Poll(world.Now.Nanos);
        world.RunFor(bound - Duration.Milliseconds(1));
        checker.Poll(world.Now.Nanos);
        world.RunFor(Duration.Milliseconds(200));
        if (isCut)
        {
            checker.Poll(world.Now.Nanos);
        }
        else
        {
            Assert.Contains("have not heard from each other", Caught(checker, () => checker.Poll(world.Now.Nanos)),
                StringComparison.Ordinal);
        }
    }

    private void Pass(long milliseconds) => _now += Duration.Milliseconds(milliseconds);

    private static Envelope Ask(ulong term, ulong last, int from = 1) =>
        Message(RaftMessageKind.Vote, from, term, last, logTerm: last == 0 ? 0UL : 3);

    private static Envelope Message(
        RaftMessageKind kind, int from, ulong term, ulong index = 0, ulong logTerm = 0, DiskId? disk = null) => Carry(
        new RaftMessage
        {
            Kind = kind, From = new ServerId($"id{from}"), To = new ServerId("id0"), Term = new Term(term),
            Index = new LogIndex(index), LogTerm = new Term(logTerm),
        },
        disk ?? new DiskId(1, (ulong)from),
        Own) with { FromAddress = new ServerAddress($"s{from}:1") };
}
