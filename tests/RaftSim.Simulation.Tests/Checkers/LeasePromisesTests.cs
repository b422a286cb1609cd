using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using static RaftSim.Simulation.Tests.Checkers.Forge;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>
/// Tests that, with leases, a server that has heard a leader gives no vote for an election timeout, which is one second
/// here.
/// </summary>
public sealed class LeasePromisesTests
{
    private readonly LeasePromises _checker;
    private readonly Forge _server = new(0);
    private Duration? _promise = Duration.Seconds(1);
    private MonoTime _now = new(5_000_000_000);

    public LeasePromisesTests() => _checker = new LeasePromises(_ => _now, _ => _promise);

    // A vote within that time is detected at once, for any candidate and any term, even if it causes no stale read.
    [Fact]
    public void A_vote_within_an_election_timeout_of_the_leader_is_detected()
    {
        Follow();
        Hear(RaftMessageKind.Heartbeat);
        Pass(900);
        Ask(RaftMessageKind.Vote, 4, "id2");
        Assert.Contains(
            "server 0 votes for id2 in term 4, but heard from its leader id1 900ms ago, by its clock, and "
            + "has promised not to for 1s",
            Caught(_checker, () => Say(term: 4, vote: "id2", leader: "")),
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_vote_after_an_election_timeout_passes()
    {
        Follow();
        Hear(RaftMessageKind.Append);
        Pass(1_000);
        Say(term: 4, vote: "id2", leader: "");
    }

    // A server must also wait after a restart, because it may have made a promise before and forgotten it.
    [Fact]
    public void A_vote_within_an_election_timeout_of_the_start_is_detected()
    {
        Say(term: 3, vote: "", leader: "");
        Pass(10);
        Assert.Contains(
            "but started 10ms ago",
            Caught(_checker, () => Say(term: 4, vote: "id2", leader: "")),
            StringComparison.Ordinal);
    }

    // A server's vote for itself counts as a vote.
    [Fact]
    public void A_campaign_during_the_promise_is_detected()
    {
        Follow();
        Hear(RaftMessageKind.Heartbeat);
        Pass(500);
        Assert.Contains(
            "server 0 campaigns in term 4",
            Caught(_checker, () => Say(term: 4, vote: "id0", leader: "")),
            StringComparison.Ordinal);
    }

    // The promise does not apply after the leader has requested an election or asked for votes itself, because it
    // then holds no lease.
    [Fact]
    public void An_election_that_the_leader_requests_passes()
    {
        Follow();
        Hear(RaftMessageKind.Heartbeat);
        Pass(100);
        Ask(RaftMessageKind.Vote, 4, "id2", isTransfer: true);
        Say(term: 4, vote: "id2", leader: "");

        Pass(2_000);
        Say(term: 5, vote: "id1", leader: "id1");
        Hear(RaftMessageKind.Heartbeat, 5);
        Pass(100);
        Ask(RaftMessageKind.PreVote, 6, "id1");
        Ask(RaftMessageKind.Vote, 6, "id3");
        Say(term: 6, vote: "id3", leader: "");

        Pass(2_000);
        Say(term: 7, vote: "id1", leader: "id1");
        Hear(RaftMessageKind.Heartbeat, 7);
        Pass(100);
        Hear(RaftMessageKind.TimeoutNow, 7);
        Say(term: 8, vote: "id0", leader: "");
    }

    // The exceptions also hold for messages that waited for the start of the server, and are handled in its first step.
    [Fact]
    public void A_leader_may_end_the_promise_in_the_first_step()
    {
        Hear(RaftMessageKind.Heartbeat);
        Ask(RaftMessageKind.PreVote, 4, "id1");
        Say(term: 3, vote: "", leader: "");
        Pass(30);
        Say(term: 4, vote: "id2", leader: "");
    }

    // A new process has no leader, so a request from the leader of the earlier process ends no promise.
    [Fact]
    public void The_leader_of_an_earlier_process_ends_no_promise()
    {
        Follow();
        _checker.Stopped(0);
        _server.Restart();
        Ask(RaftMessageKind.PreVote, 4, "id1");
        Say(term: 3, vote: "", leader: "");
        Pass(30);
        Caught(_checker, () => Say(term: 4, vote: "id2", leader: ""));
    }

    [Fact]
    public void Other_early_requests_end_no_promise()
    {
        Hear(RaftMessageKind.Heartbeat);
        Ask(RaftMessageKind.PreVote, 4, "id1");
        _checker.Stopped(0);
        Hear(RaftMessageKind.Heartbeat);
        Ask(RaftMessageKind.PreVote, 4, "id2");
        Say(term: 3, vote: "", leader: "");
        Pass(30);
        Assert.Contains(
            "but started 30ms ago",
            Caught(_checker, () => Say(term: 4, vote: "id2", leader: "")),
            StringComparison.Ordinal);
    }

    // A message that the server refused makes no promise. Nor does one that it handled in the same step as the
    // vote, because their order is unknown.
    [Fact]
    public void A_rejected_message_creates_no_promise()
    {
        Follow();
        Pass(2_000);
        Hear(RaftMessageKind.Heartbeat, 2);
        Hear(RaftMessageKind.Heartbeat, 3, "id7");
        Hear(RaftMessageKind.Heartbeat, 3, to: new DiskId(1, 77));
        Pass(1);
        Hear(RaftMessageKind.Heartbeat);
        Say(term: 4, vote: "id2", leader: "");
    }

    [Fact]
    public void Without_leases_there_is_no_promise()
    {
        _promise = null;
        Follow();
        Hear(RaftMessageKind.Heartbeat);
        Pass(100);
        Say(term: 4, vote: "id2", leader: "");
    }

    private void Pass(long milliseconds) => _now += Duration.Milliseconds(milliseconds);

    // Lets the server follow id1 in term 3 for a long time.
    private void Follow()
    {
        Say(term: 3, vote: "id1", leader: "id1");
        Pass(10_000);
    }

    private void Say(ulong term, string vote, string leader)
    {
        ServerObservation seen = _server.Say(term: term, vote: vote);
        _checker.Observe(WithStatus(
            seen, seen.Now with { Leader = new ServerId(leader) }, before: seen.Before with { Leader = default }));
    }

    private void Ask(RaftMessageKind kind, ulong term, string from, bool isTransfer = false) =>
        _checker.Received(0, Message(kind, term, from, new DiskId(1, 0), isTransfer));

    private void Hear(RaftMessageKind kind, ulong term = 3, string from = "id1", DiskId? to = null) =>
        _checker.Received(0, Message(kind, term, from, to ?? new DiskId(1, 0), false));

    private static Envelope Message(RaftMessageKind kind, ulong term, string from, DiskId to, bool isTransfer) => Carry(
        new RaftMessage
        {
            Kind = kind, From = new ServerId(from), To = new ServerId("id0"), Term = new Term(term), IsTransfer = isTransfer,
        },
        new DiskId(1, 9),
        to);
}
