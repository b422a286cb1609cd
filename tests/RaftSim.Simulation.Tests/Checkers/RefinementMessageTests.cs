using RaftSim.Raft;
using static RaftSim.Simulation.Tests.Checkers.Forge;
using static RaftSim.Simulation.Tests.Checkers.RefinementScene;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests messages that no action of Raft would send in the server's state.</summary>
public sealed class RefinementMessageTests
{
    // A message must carry the sender's term, which must already be durable. A pre-vote must carry the next term
    // (§3.3, §9.6).
    [Theory]
    [InlineData(RaftMessageKind.HeartbeatReply, 4)]
    [InlineData(RaftMessageKind.HeartbeatReply, 2)]
    [InlineData(RaftMessageKind.PreVote, 3)]
    [InlineData(RaftMessageKind.PreVoteReply, 3)]
    public void A_message_of_another_term_is_detected(RaftMessageKind kind, ulong term)
    {
        RefinementScene scene = Follower(0, 1, 3);
        scene.Hear(RaftMessageKind.Vote, 4, index: 2, logTerm: 3);
        scene.Rejects($"of term {term}, but was in term 3", () => scene.Send(kind, term, index: 2, logTerm: 3));
    }

    // A candidate must report the actual end of its log (§3.6.1).
    [Theory]
    [InlineData(3, 3)]
    [InlineData(2, 4)]
    public void A_candidate_that_misreports_its_log_is_detected(ulong index, ulong logTerm)
    {
        RefinementScene scene = Candidate(1, 3);
        scene.Rejects("asks for votes in term 4", () => scene.Send(RaftMessageKind.Vote, 4, index: index, logTerm: logTerm));
    }

    // The same holds for pre-votes (§9.6). A violation is detected when the next step begins.
    [Fact]
    public void A_pre_candidate_that_misreports_its_log_is_detected()
    {
        RefinementScene scene = Follower(0, 1, 3);
        scene.Send(RaftMessageKind.PreVote, 4, index: 3, logTerm: 3);
        scene.Rejects("asks for pre-votes in term 3", () => scene.Say(role: RaftRole.PreCandidate));
        RefinementScene other = Follower(0, 1, 3);
        other.Send(RaftMessageKind.PreVote, 4, index: 3, logTerm: 3);
        other.Rejects("asks for pre-votes in term 3", () => other.Hear(RaftMessageKind.Heartbeat, 3));
    }

    // A request for pre-votes may have to wait until the term is durable. It reports the log from the time when
    // it was created, even if it was created again for a newer term and the log has changed since (seed 90074628).
    [Fact]
    public void A_pre_vote_that_waited_for_the_disk_may_report_the_earlier_log()
    {
        RefinementScene scene = Follower(0, 1, 3);
        scene.Say(role: RaftRole.PreCandidate);
        scene.Hear(RaftMessageKind.Vote, 4, index: 1, logTerm: 1);
        scene.Say(term: 4);
        scene.Hear(RaftMessageKind.Append, 4, index: 1, logTerm: 1, entries: [First(2, 4), Entry(3, 4)]);
        scene.Say(role: RaftRole.Follower, truncateFrom: 2, append: [First(2, 4), Entry(3, 4)], leader: "id1");
        scene.Send(RaftMessageKind.PreVote, 5, index: 2, logTerm: 3);
        scene.Hear(RaftMessageKind.Heartbeat, 4);
        scene.Send(RaftMessageKind.PreVote, 5, index: 1, logTerm: 1);
        scene.Rejects("asks for pre-votes in term 4", () => scene.Hear(RaftMessageKind.Heartbeat, 4));
    }

    // A candidate marks its election as a transfer if, and only if, the leader has requested it (§4.2.3).
    [Fact]
    public void An_unrequested_transfer_is_detected()
    {
        RefinementScene scene = Candidate(1, 3);
        scene.Rejects("but the leader had not asked it",
            () => scene.Send(RaftMessageKind.Vote, 4, index: 2, logTerm: 3, isTransfer: true));
        RefinementScene called = Follower(0, 1, 3);
        called.Hear(RaftMessageKind.Heartbeat, 3);
        called.Hear(RaftMessageKind.TimeoutNow, 3);
        called.Say(term: 4, role: RaftRole.Candidate, vote: "id0");
        called.Rejects("as a normal candidate", () => called.Send(RaftMessageKind.Vote, 4, index: 2, logTerm: 3));
    }

    // A server may only send a vote that it gave in an earlier step, so that the vote can be durable (§3.4, figure 3.1).
    [Fact]
    public void A_vote_that_was_not_given_before_is_detected()
    {
        RefinementScene scene = Follower(0, 1, 3);
        scene.Hear(RaftMessageKind.Vote, 3, index: 2, logTerm: 3);
        scene.Rejects("had given it to no server", () => scene.Send(RaftMessageKind.VoteReply, 3));
    }

    // A follower must not acknowledge more than this leader has sent, nor more than is durable (§3.5).
    [Theory]
    [InlineData(5, 4)]
    [InlineData(4, 3)]
    public void An_acknowledgement_of_too_much_is_detected(ulong index, ulong durable)
    {
        RefinementScene scene = Follower(0, 1, 2, 2);
        scene.Hear(RaftMessageKind.Append, 3, index: 3, logTerm: 2, entries: [Entry(4, 3)]);
        scene.Say(durable: durable, append: [Entry(4, 3)]);
        scene.Send(RaftMessageKind.AppendReply, 3, index: index);
        scene.Rejects($"acknowledges index {index}", () => scene.Hear(RaftMessageKind.Heartbeat, 3));
    }

    // A follower must not acknowledge entries after the end of an Append, because they may differ from the
    // leader's (figure 3.1).
    [Fact]
    public void An_acknowledgement_beyond_the_end_of_an_append_is_detected()
    {
        RefinementScene scene = Follower(0, 1, 2, 2);
        scene.Hear(RaftMessageKind.Append, 3, index: 1, logTerm: 1, entries: [Entry(2, 2)]);
        scene.Send(RaftMessageKind.AppendReply, 3, index: 3);
        scene.Rejects("known to match the leader's up to 2", () => scene.Hear(RaftMessageKind.Heartbeat, 3));
    }

    [Theory]
    [InlineData(RaftMessageKind.Append)]
    [InlineData(RaftMessageKind.Heartbeat)]
    [InlineData(RaftMessageKind.Snapshot)]
    [InlineData(RaftMessageKind.TimeoutNow)]
    public void A_leader_message_from_a_non_leader_is_detected(RaftMessageKind kind)
    {
        RefinementScene scene = Follower(0, 1, 3);
        scene.Rejects("which it does not lead", () => scene.Send(kind, 3));
        RefinementScene candidate = Candidate(1, 3);
        candidate.Send(kind, 4);
        candidate.Rejects("acts as its leader", () => candidate.Hear(RaftMessageKind.VoteReply, 4));
    }

    // An Append must contain entries of the leader's log, together with the entry that precedes them there (§3.5).
    [Theory]
    [InlineData(1, 3, 3)]
    [InlineData(1, 1, 2)]
    [InlineData(2, 3, 3)]
    public void An_append_of_different_entries_is_detected(ulong previous, ulong previousTerm, ulong term)
    {
        RefinementScene scene = Leader(1, 3);
        LogEntry[] entries = [Entry(previous + 1, term)];
        scene.Rejects($"sends entries after index {previous}", () => scene.Send(
            RaftMessageKind.Append, 4, index: previous, logTerm: previousTerm, entries: entries));
    }

    // If a leader appends and sends entries in the same step, they are compared with its log after that step.
    [Fact]
    public void An_append_of_entries_that_are_not_in_the_log_is_detected()
    {
        RefinementScene scene = Leader(1, 3);
        scene.Send(RaftMessageKind.Append, 4, index: 3, logTerm: 4, entries: [Entry(4, 4)]);
        scene.Send(RaftMessageKind.Append, 4, to: 2, index: 3, logTerm: 4, entries: [Entry(4, 4, "other")]);
        scene.Rejects("sends entries after index 3", () => scene.Say(append: [Entry(4, 4)]));
    }

    // A leader must not report a commit index beyond its own. For a snapshot, the commit index is the end of the
    // snapshot (§3.5, §5.3).
    [Theory]
    [InlineData(RaftMessageKind.Append)]
    [InlineData(RaftMessageKind.Snapshot)]
    public void A_commit_that_the_leader_does_not_know_is_detected(RaftMessageKind kind)
    {
        RefinementScene scene = Leader(1, 3);
        scene.Send(kind, 4, index: 2, logTerm: 3, commit: 2);
        scene.Rejects("reports that index 2 is committed", () => scene.Hear(RaftMessageKind.AppendReply, 4));
    }

    [Fact]
    public void A_heartbeat_with_too_high_a_commit_index_is_detected()
    {
        RefinementScene scene = Leader(1, 3);
        scene.Hear(RaftMessageKind.AppendReply, 4, from: 1, index: 3);
        scene.Hear(RaftMessageKind.AppendReply, 4, from: 2, index: 2);
        scene.Hear(RaftMessageKind.AppendReply, 3, from: 2, index: 3);
        scene.Say(commit: 3);
        scene.Send(RaftMessageKind.Heartbeat, 4, to: 1, commit: 3);
        scene.Rejects("log to match only up to 2", () => scene.Send(RaftMessageKind.Heartbeat, 4, to: 2, commit: 3));
    }

    // A leader that remains in office may only call a server with its whole log to campaign (§3.10). One that
    // steps down may call the best available server.
    [Fact]
    public void TimeoutNow_to_a_server_that_lacks_entries_is_detected()
    {
        RefinementScene scene = Leader(1, 3);
        scene.Hear(RaftMessageKind.AppendReply, 4, index: 2);
        scene.Send(RaftMessageKind.TimeoutNow, 4);
        scene.Rejects("asks id1 to campaign", () => scene.Hear(RaftMessageKind.HeartbeatReply, 4));
        RefinementScene leaving = Leader(1, 3);
        leaving.Send(RaftMessageKind.TimeoutNow, 4);
        leaving.Say(role: RaftRole.Follower);
    }

    // A message for an earlier installation of the server, with another disk, does not justify any change.
    [Fact]
    public void A_message_for_another_disk_explains_nothing()
    {
        RefinementScene scene = Follower(0, 1, 3);
        scene.HearForAnotherDisk(RaftMessageKind.Heartbeat, 5);
        scene.Rejects("went from term 3 to 5", () => scene.Say(term: 5));
    }

    [Fact]
    public void Messages_beyond_the_capacity_of_the_model_are_no_violation()
    {
        RefinementScene scene = Follower(0, 1, 3);
        for (ulong term = 10; term < 40; term++)
        {
            scene.Hear(RaftMessageKind.Heartbeat, term);
        }

        scene.Say(term: 39);
        scene.Rejects("went from term 39 to 41", () => scene.Say(term: 41));
    }
}
