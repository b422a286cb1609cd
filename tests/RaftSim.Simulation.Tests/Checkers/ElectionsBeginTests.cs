using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using static RaftSim.Simulation.Tests.Checkers.Forge;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>
/// Tests that a voter that hears no leader must start an election. Here this is due after two timeouts of one second.
/// </summary>
public sealed class ElectionsBeginTests
{
    private static readonly RaftMessageKind[] Calls = [RaftMessageKind.Append, RaftMessageKind.Vote, RaftMessageKind.Snapshot];

    private readonly ElectionsBegin _checker;
    private readonly Forge _server = new(0);
    private MonoTime _now = new(5_000_000_000);

    public ElectionsBeginTests() => _checker = new ElectionsBegin(_ => _now, _ => Duration.Seconds(1));

    // A voter that keeps waiting is detected one step after the step in which it had to start an election.
    [Fact]
    public void A_voter_that_waits_for_longer_than_two_election_timeouts_is_detected()
    {
        Say(term: 3, configuration: Members([0, 1, 2]));
        Hear(RaftMessageKind.Heartbeat);
        Pass(1_999);
        Hear(RaftMessageKind.PreVote);
        Pass(1);
        Hear(RaftMessageKind.PreVote);
        Pass(1);
        Assert.Contains(
            "server 0 has not heard from a leader for 2s by its clock, and is a voter in term 3",
            Caught(_checker, () => Hear(RaftMessageKind.PreVote)),
            StringComparison.Ordinal);
    }

    // A voter that receives nothing is detected, too, because its announcements show its steps.
    [Fact]
    public void A_voter_that_is_cut_off_and_keeps_waiting_is_detected()
    {
        Envelope announcement = default(Envelope) with
        {
            Message = ServerMessage.Of(new Announcement
            {
                Name = "s0", Region = "global", Version = "0.1.0", RaftProtocol = 3, IsEmpty = false, PeerListHash = 0,
            }),
        };
        IChecker checker = _checker;
        Say(term: 3, configuration: Members([0, 1, 2]));
        Pass(2_000);
        checker.Sent(0, announcement);
        Pass(1);
        Assert.Contains("does not start", Caught(checker, () => checker.Sent(0, announcement)), StringComparison.Ordinal);
    }

    [Fact]
    public void A_server_that_hears_a_leader_or_campaigns_passes()
    {
        Say(term: 3, configuration: Members([0, 1, 2]));
        foreach (RaftMessageKind kind in Calls)
        {
            Pass(1_500);
            Hear(kind);
        }

        Pass(1_500);
        Say(term: 4);
        Pass(1_500);
        Hear(RaftMessageKind.PreVote);
        Pass(1_500);
        Say(role: RaftRole.PreCandidate);
        Pass(9_000);
        Hear(RaftMessageKind.PreVote);
        Pass(9_000);
        Hear(RaftMessageKind.PreVote);
    }

    // A server that has moved must not campaign until its old address is known to be free. One at its configured
    // address must.
    [Theory]
    [InlineData("s0:1", true)]
    [InlineData("elsewhere:1", false)]
    public void A_server_at_another_address_than_the_configured_one_need_not_ask(string address, bool isExpected)
    {
        ElectionsBegin checker = new(_ => _now, _ => Duration.Seconds(1)) { AddressOf = _ => new(address) };
        checker.Observe(_server.Say(term: 3, configuration: Members([0, 1, 2])));
        Pass(3_000);
        RaftMessage step = new() { Kind = RaftMessageKind.PreVote, From = new("id1"), To = new("id0"), Term = new(4) };
        checker.Received(0, Carry(step, default));
        Pass(1);
        Exception? seen = Record.Exception(() => checker.Observe(_server.Say(commit: 0)));
        Assert.Equal(isExpected, seen is ViolationException);
    }

    // No false alarm for a paused or busy server, which has taken no step in which it could have started an election.
    [Fact]
    public void A_server_that_takes_no_step_passes()
    {
        Say(term: 3, configuration: Members([0, 1, 2]));
        Pass(9_000);
        Hear(RaftMessageKind.Heartbeat);
        Pass(1);
        Hear(RaftMessageKind.Heartbeat);
    }

    // A server without a vote may wait forever, but a change that removes its vote counts only once it is committed.
    [Theory]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public void A_voter_demoted_by_an_uncommitted_change_still_counts_as_a_voter(ulong commit, bool isSeen)
    {
        Say(term: 3, configuration: Members([0, 1, 2]), append: [Configured(1)], commit: 1);
        Say(configuration: Members([1, 2]), append: [Configured(2)], commit: commit);
        Pass(2_500);
        Hear(RaftMessageKind.PreVote);
        Pass(1);
        if (isSeen)
        {
            Caught(_checker, () => Hear(RaftMessageKind.PreVote));
        }
        else
        {
            Hear(RaftMessageKind.PreVote);
        }
    }

    // No false alarm after two configuration changes in one step, because the one in between may have removed the
    // server's vote.
    [Fact]
    public void The_configuration_before_two_simultaneous_changes_is_unknown()
    {
        Say(term: 3, configuration: Members([0, 1, 2]), append: [Configured(1)], commit: 1);
        Say(configuration: Members([1, 2]), append: [Configured(2), Configured(3)], commit: 1);
        Pass(2_500);
        Hear(RaftMessageKind.PreVote);
        Pass(1);
        Hear(RaftMessageKind.PreVote);
    }

    // No false alarm if a new leader removes the configuration in which the server has a vote, and adds another one
    // without that vote in the same step.
    [Fact]
    public void A_configuration_that_was_removed_gives_no_vote()
    {
        Say(term: 3, configuration: Members([1, 2], 0), append: [Configured(1)], commit: 1);
        Say(configuration: Members([0, 1, 2]), append: [Configured(2)]);
        _checker.Observe(_server.Say(
            configuration: Members([1, 2, 3], 0), truncateFrom: 2, append: [Entry(2, 3), Configured(3)]));
        Pass(2_500);
        Hear(RaftMessageKind.PreVote);
        Pass(1);
        Hear(RaftMessageKind.PreVote);
    }

    private static LogEntry Configured(ulong index) =>
        new(new LogIndex(index), new Term(3), EntryKind.Configuration, default);

    private void Pass(long milliseconds) => _now += Duration.Milliseconds(milliseconds);

    private void Say(
        ulong? term = null, RaftRole? role = null, Configuration? configuration = null, LogEntry[]? append = null,
        ulong? commit = null) =>
        _checker.Observe(_server.Say(term: term, role: role, configuration: configuration, append: append, commit: commit));

    private void Hear(RaftMessageKind kind) => _checker.Received(0, Carry(
        new RaftMessage { Kind = kind, From = new ServerId("id1"), To = new ServerId("id0"), Term = new Term(3) },
        new DiskId(1, 1),
        new DiskId(1, 0)));
}
