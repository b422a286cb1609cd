using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using static RaftSim.Simulation.Tests.Checkers.Forge;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests that a server's votes, term and acknowledged entries survive a crash.</summary>
public sealed class PromisesKeptTests
{
    private static readonly DiskId Disk = new(1, 0);

    private readonly PromisesKept _checker = new();
    private readonly Forge _server = new(0);

    // A server that votes for two candidates in one term is detected, with or without a crash in between
    // (dissertation §3.4).
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_second_vote_in_a_term_is_detected(bool crashes)
    {
        _checker.Observe(_server.Say(term: 3));
        Send(RaftMessageKind.VoteReply, 4, "id1");
        Send(RaftMessageKind.VoteReply, 4, "id1");
        if (crashes)
        {
            _server.Restart();
            _checker.Observe(_server.Say(term: 4, vote: "id1"));
        }

        Send(RaftMessageKind.VoteReply, 5, "id2");
        Assert.Contains(
            "votes for id3 in term 5, but had voted for id2",
            Caught(_checker, () => Send(RaftMessageKind.VoteReply, 5, "id3")),
            StringComparison.Ordinal);
    }

    // A request for votes counts as a vote for the candidate itself.
    [Fact]
    public void A_vote_of_a_candidate_for_another_server_is_detected()
    {
        Send(RaftMessageKind.Vote, 4, "id1");
        Caught(_checker, () => Send(RaftMessageKind.VoteReply, 4, "id1"));
    }

    // A vote, a term or an acknowledged entry that a crash has lost is detected at once, before it causes further harm.
    [Theory]
    [InlineData(5, "", 9, "a vote for no server, but had announced its vote for id2")]
    [InlineData(5, "id1", 9, "a vote for id1, but had announced its vote for id2")]
    [InlineData(4, "", 9, "starts in term 4, but had sent messages in term 5")]
    [InlineData(5, "id2", 8, "a log up to 8, but had acknowledged everything up to 9")]
    public void State_lost_in_a_crash_is_detected(ulong term, string vote, ulong last, string expected)
    {
        _checker.Observe(_server.Say(term: 3));
        Send(RaftMessageKind.VoteReply, 5, "id2");
        Send(RaftMessageKind.AppendReply, 5, "id2", 9);
        Send(RaftMessageKind.AppendReply, 5, "id2", 7);
        _server.Restart();
        LogEntry[] log = [.. Enumerable.Range(1, (int)last).Select(i => Entry((ulong)i, 1))];
        Assert.Contains(
            expected,
            Caught(_checker, () => _checker.Observe(_server.Say(term: term, append: log, vote: vote))),
            StringComparison.Ordinal);
    }

    // No false alarm for messages that make no promise: rejections, pre-votes, votes in a later term, and
    // messages from another disk.
    [Fact]
    public void Losing_unacknowledged_state_is_no_violation()
    {
        _checker.Observe(_server.Say(term: 3));
        Send(RaftMessageKind.PreVoteReply, 9, "id1");
        Send(RaftMessageKind.PreVote, 9, "id1");
        Send(RaftMessageKind.VoteReply, 4, "id1", reject: true);
        Send(RaftMessageKind.VoteReply, 4, "id2");
        Send(RaftMessageKind.AppendReply, 4, "id2", 9);
        Send(RaftMessageKind.AppendReply, 4, "id2", 12, reject: true);
        _server.Restart();
        _checker.Observe(_server.Say(term: 5, append: [Entry(1, 1)]));
        _checker.Sent(0, Message(RaftMessageKind.VoteReply, 4, "id1", 0, false, new DiskId(1, 77)));
    }

    private void Send(RaftMessageKind kind, ulong term, string to, ulong index = 0, bool reject = false) =>
        _checker.Sent(0, Message(kind, term, to, index, reject, Disk));

    private static Envelope Message(RaftMessageKind kind, ulong term, string to, ulong index, bool reject, DiskId disk) =>
        Carry(
            new RaftMessage
            {
                Kind = kind, From = new ServerId("id0"), To = new ServerId(to), Term = new Term(term),
                Index = new LogIndex(index), Reject = reject,
            },
            disk);
}
