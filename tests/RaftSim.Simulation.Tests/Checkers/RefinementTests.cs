using RaftSim.Raft;
using RaftSim.Simulation.Checkers;
using static RaftSim.Simulation.Tests.Checkers.Forge;
using static RaftSim.Simulation.Tests.Checkers.RefinementScene;

namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>
/// Tests steps of one server that no action of Raft explains: changes of its term, vote, role, log and commit index.
/// <see cref="RefinementMessageTests"/> tests the messages that it sends.
/// </summary>
public sealed class RefinementTests
{
    // A new term must come from a message or an election (dissertation §3.3).
    [Fact]
    public void A_term_that_no_server_has_sent_is_detected()
    {
        RefinementScene scene = Follower(0, 1, 3);
        scene.Hear(RaftMessageKind.Heartbeat, 5);
        ViolationException violation = Assert.Throws<ViolationException>(() => scene.Say(term: 6));
        Assert.Equal("refinement", violation.Checker);
        Assert.StartsWith("server 0 went from term 3 to 6", violation.Message, StringComparison.Ordinal);
    }

    // A server must not adopt the term of a pre-vote, which may never begin (§9.6).
    [Fact]
    public void A_term_of_a_pre_vote_is_detected()
    {
        RefinementScene scene = Follower(0, 1, 3);
        scene.Hear(RaftMessageKind.PreVote, 4, index: 2, logTerm: 3);
        scene.Rejects("went from term 3 to 4", () => scene.Say(term: 4));
    }

    // A candidate must have asked for pre-votes and received a majority of them, since its start and for this term (§9.6).
    [Theory]
    [InlineData(false, 4)]
    [InlineData(true, 5)]
    public void A_candidate_without_pre_votes_is_detected(bool asks, ulong promised)
    {
        RefinementScene scene = Follower(0, 1, 3);
        if (asks)
        {
            scene.Say(role: RaftRole.PreCandidate);
        }

        scene.Hear(RaftMessageKind.PreVoteReply, promised);
        scene.Rejects("it won no pre-vote", () => scene.Say(term: 4, role: RaftRole.Candidate, vote: "id0"));
    }

    // Only the leader of the previous term may call a server to campaign (§3.10).
    [Theory]
    [InlineData(3, 2)]
    [InlineData(2, 1)]
    public void A_candidate_that_a_non_leader_asked_to_campaign_is_detected(ulong term, int from)
    {
        RefinementScene scene = Follower(0, 1, 3);
        scene.Hear(RaftMessageKind.Heartbeat, 3);
        scene.Hear(RaftMessageKind.TimeoutNow, term, from);
        scene.Rejects("no leader of the previous term", () => scene.Say(term: 4, role: RaftRole.Candidate, vote: "id0"));
    }

    // A server must not campaign if a committed configuration gives it no vote (§4.2.2).
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_candidate_without_a_vote_is_detected(bool isCalled)
    {
        RefinementScene scene = new();
        scene.Say(term: 3, configuration: Members([1, 2], 0), append: [Entry(1, 1)], commit: 1, leader: "id1");
        scene.Hear(RaftMessageKind.TimeoutNow, 3);
        scene.Rejects("without being a voter in configuration", () => scene.Say(
            term: isCalled ? 4UL : null,
            role: isCalled ? RaftRole.Candidate : RaftRole.PreCandidate,
            vote: isCalled ? "id0" : ""));
    }

    // A server may only vote for a candidate that has asked for its vote in that term, and only once (§3.4).
    [Fact]
    public void An_unrequested_vote_is_detected()
    {
        RefinementScene scene = Follower(0, 1, 3);
        scene.Hear(RaftMessageKind.Vote, 4, from: 1, index: 2, logTerm: 3);
        scene.Hear(RaftMessageKind.Vote, 5, from: 2, index: 2, logTerm: 3);
        scene.Rejects("voted for id2 in term 4, which has not asked", () => scene.Say(term: 4, vote: "id2"));
    }

    // A vote must not change once it is given, even if it has not been sent yet (§3.4).
    [Theory]
    [InlineData("id2")]
    [InlineData("")]
    [InlineData("id0")]
    public void A_vote_that_changes_is_detected(string vote)
    {
        RefinementScene scene = Follower(0, 1, 3);
        scene.Hear(RaftMessageKind.Vote, 4, from: 1, index: 2, logTerm: 3);
        scene.Say(term: 4, vote: "id1");
        scene.Hear(RaftMessageKind.Vote, 4, from: 2, index: 2, logTerm: 3);
        scene.Rejects("where it had one for id1", () => scene.Say(vote: vote));
    }

    // A server must not vote for a candidate with an older log. The last term decides, then the length (§3.6.1).
    [Theory]
    [InlineData(9, 2)]
    [InlineData(1, 3)]
    public void A_vote_for_an_older_log_is_detected(ulong index, ulong logTerm)
    {
        RefinementScene scene = Follower(0, 1, 3);
        scene.Hear(RaftMessageKind.Vote, 4, index: index, logTerm: logTerm);
        scene.Rejects("and its own at 2 with term 3", () => scene.Say(term: 4, vote: "id1"));
    }

    // Roles must follow each other as in figure 3.3. A leader must have been a candidate in the same term.
    [Theory]
    [InlineData(RaftRole.Leader)]
    [InlineData(RaftRole.Candidate)]
    public void A_skipped_role_is_detected(RaftRole role)
    {
        RefinementScene scene = Follower(0, 1, 3);
        scene.Rejects("but was Follower in term 3", () => scene.Say(role: role));
    }

    [Fact]
    public void A_candidate_that_steps_down_without_a_leader_is_detected()
    {
        RefinementScene scene = Candidate(1, 3);
        scene.Hear(RaftMessageKind.Heartbeat, 3);
        scene.Rejects("no leader of that term has sent a message", () => scene.Say(role: RaftRole.Follower));
        RefinementScene other = Leader(1, 3);
        other.Rejects("asks for pre-votes", () => other.Say(role: RaftRole.PreCandidate));
    }

    // A server may only follow a leader from which it has received a message (§3.5).
    [Fact]
    public void Following_a_leader_that_sent_no_message_is_detected()
    {
        RefinementScene scene = Follower(0, 1, 3);
        scene.Hear(RaftMessageKind.Heartbeat, 3, from: 1);
        scene.Rejects("follows id2 in term 3", () => scene.Say(leader: "id2"));
    }

    // A follower may only append entries that a leader has sent, without any change (§3.5).
    [Theory]
    [InlineData(3, 3, "other")]
    [InlineData(3, 2, "")]
    [InlineData(4, 3, "")]
    public void An_entry_that_no_leader_has_sent_is_detected(ulong index, ulong term, string text)
    {
        RefinementScene scene = Follower(0, 1, 2);
        scene.Hear(RaftMessageKind.Append, 3, index: 2, logTerm: 2, entries: [Entry(3, 3)]);
        LogEntry[] added = index == 3 ? [Entry(3, term, text)] : [Entry(3, 3), Entry(index, term, text)];
        scene.Rejects("which no leader has sent", () => scene.Say(append: added));
    }

    // A follower may only remove entries if a leader has sent different ones for their indexes, and not because
    // an Append ends before them (§3.5).
    [Fact]
    public void A_log_that_is_cut_without_a_conflict_is_detected()
    {
        RefinementScene scene = Follower(0, 1, 2, 2);
        scene.Hear(RaftMessageKind.Append, 3, index: 0, entries: [Entry(1, 1), Entry(2, 2)]);
        scene.Rejects("dropped its log from index 3 on", () => scene.Say(truncateFrom: 3));
    }

    // A leader may only append entries of its own term, starting with a no-op (§3.5, §6.4).
    [Fact]
    public void A_leader_that_appends_something_else_is_detected()
    {
        RefinementScene first = Candidate(1, 3);
        first.Rejects("kind Command", () => first.Say(role: RaftRole.Leader, append: [Entry(3, 4)]));
        RefinementScene scene = Leader(1, 3);
        scene.Rejects("an entry of term 3", () => scene.Say(append: [Entry(4, 3)]));
    }

    [Fact]
    public void A_change_to_the_log_of_a_candidate_is_detected()
    {
        RefinementScene scene = Candidate(1, 3);
        scene.Rejects("dropped its log from index 2 on", () => scene.Say(role: RaftRole.Leader, truncateFrom: 2));
    }

    // A leader must not change the configuration before it has committed an entry of its own term (§4.1 as amended).
    [Fact]
    public void A_change_before_the_first_commit_of_the_term_is_detected()
    {
        RefinementScene scene = Leader(1, 3);
        LogEntry change = First(4, 4) with { Kind = EntryKind.Configuration };
        scene.Rejects("changes the configuration at index 4", () => scene.Say(append: [change]));
        RefinementScene other = Leader(1, 3);
        other.Say(commit: 3);
        other.Say(append: [change]);
    }

    // A follower may commit up to the leader's commit index, but not beyond the entries that it has from this
    // leader (figure 3.1).
    [Theory]
    [InlineData(3, 3, 5)]
    [InlineData(9, 4, 5)]
    public void A_follower_that_commits_too_much_is_detected(ulong leaderCommit, ulong allowed, ulong commit)
    {
        RefinementScene scene = Follower(0, 1, 2, 2, 2, 2);
        scene.Hear(RaftMessageKind.Append, 3, index: 3, logTerm: 2, commit: leaderCommit, entries: [Entry(4, 2)]);
        scene.Rejects($"may do so only up to {allowed}", () => scene.Say(commit: commit));
    }

    [Fact]
    public void A_follower_that_commits_unmatched_entries_on_a_heartbeat_is_detected()
    {
        RefinementScene scene = Follower(0, 1, 2, 2);
        scene.Hear(RaftMessageKind.Append, 3, index: 2, logTerm: 2);
        scene.Hear(RaftMessageKind.Heartbeat, 3, commit: 3);
        scene.Rejects("treats index 3 of term 2 as committed", () => scene.Say(commit: 3));
    }

    // A leader may only commit through an entry of its own term (§3.6.2).
    [Fact]
    public void A_leader_that_commits_by_an_older_entry_is_detected()
    {
        RefinementScene scene = Leader(1, 3);
        scene.Rejects("treats index 2 of term 3 as committed", () => scene.Say(commit: 2));
    }

    // A snapshot may replace a log only if a leader has sent it (§5.2).
    [Fact]
    public void A_snapshot_that_no_leader_offered_is_detected()
    {
        RefinementScene scene = Follower(1, 1, 2);
        scene.Hear(RaftMessageKind.Snapshot, 3, index: 4, logTerm: 3);
        LogEntry[] log = [Entry(2, 3), Entry(3, 3)];
        scene.Rejects("which no leader has offered", () => scene.Say(
            truncateFrom: 2, append: log, commit: 3, snapshot: new(new LogIndex(3), new Term(3))));
    }

    // A server must restart with a term that it can have had, and must not change its vote (§3.4).
    [Fact]
    public void A_server_that_restarts_with_different_state_is_detected()
    {
        RefinementScene scene = Follower(0, 1, 3);
        scene.Hear(RaftMessageKind.Vote, 4, index: 2, logTerm: 3);
        scene.Say(term: 4, vote: "id1");
        scene.Restart();
        scene.Rejects("starts in term 4 with a vote for id2", () => scene.Say(term: 4, vote: "id2"));
        scene.Restart();
        scene.Rejects("starts in term 6", () => scene.Say(term: 6));
    }

    // No false alarm if a server handles a message that arrived during its start in the same step in which it has
    // started (seed 30002355).
    [Fact]
    public void Messages_that_arrive_during_startup_are_accepted()
    {
        RefinementScene scene = Follower(0, 1, 3);
        scene.Restart();
        scene.Hear(RaftMessageKind.Append, 3, index: 2, logTerm: 3, entries: [Entry(3, 3)]);
        scene.Say(term: 3, durable: 2, append: [Entry(3, 3)]);
        scene.Say(durable: 3);
        scene.Send(RaftMessageKind.AppendReply, 3, index: 3);
        scene.Hear(RaftMessageKind.Heartbeat, 3);
    }

    // No false alarm if a server acknowledges entries in the step in which it starts, and crashes again. The leader knows
    // the acknowledgement, so its heartbeats commit them.
    [Fact]
    public void Acknowledgements_during_startup_are_remembered()
    {
        RefinementScene scene = Follower(0, 3, 3);
        scene.Restart();
        scene.Send(RaftMessageKind.AppendReply, 3, index: 2);
        scene.Say(term: 3);
        scene.Restart();
        scene.Say(term: 3);
        scene.Hear(RaftMessageKind.Heartbeat, 3, commit: 2);
        scene.Say(commit: 2, leader: "id1");
    }

    // No false alarm if one leader has sent and committed entries, and in the same step the next leader removes
    // the end of them. The rest still counts as committed, but nothing beyond it (seed 40006028).
    [Theory]
    [InlineData(2, false)]
    [InlineData(3, false)]
    [InlineData(4, true)]
    public void A_commit_in_the_same_step_as_a_truncation_passes(ulong commit, bool isTooFar)
    {
        RefinementScene scene = Follower(1, 1, 3);
        scene.Hear(RaftMessageKind.Append, 4, index: 2, logTerm: 3, commit: 3, entries: [Entry(3, 3), First(4, 4), Entry(5, 4)]);
        scene.Hear(RaftMessageKind.Append, 5, from: 2, index: 3, logTerm: 3, commit: 1, entries: [First(4, 5)]);
        Action step = () => scene.Say(term: 5, append: [Entry(3, 3), First(4, 5)], commit: commit, leader: "id2");
        if (isTooFar)
        {
            scene.Rejects("treats index 4 of term 5 as committed, but may do so only up to 3", step);
        }
        else
        {
            step();
        }
    }

    // No false alarm if the next leader removes everything that the first one sent, including the entry before
    // it. The commit index of the first leader still counts for the rest, but not for entries of the later leader (seed
    // 80039156).
    [Theory]
    [InlineData(2, false)]
    [InlineData(3, false)]
    [InlineData(4, true)]
    public void A_commit_in_the_step_that_truncates_all_sent_entries_passes(ulong commit, bool isTooFar)
    {
        RefinementScene scene = Follower(1, 1, 2, 2, 3);
        scene.Hear(RaftMessageKind.Append, 4, index: 4, logTerm: 3, commit: 4, entries: [First(5, 4)]);
        scene.Hear(RaftMessageKind.Append, 5, from: 2, index: 2, logTerm: 2, commit: 1, entries: [Entry(3, 2), First(4, 5)]);
        Action step = () => scene.Say(term: 5, truncateFrom: 4, append: [First(4, 5)], commit: commit, leader: "id2");
        if (isTooFar)
        {
            scene.Rejects("treats index 4 of term 5 as committed, but may do so only up to 3", step);
        }
        else
        {
            step();
        }
    }

    // No false alarm if more messages arrive at once than the checker can remember, because one of them may have
    // confirmed that the logs match (seed 50008208).
    [Fact]
    public void A_message_that_the_model_dropped_may_have_advanced_the_match_index()
    {
        RefinementScene scene = Follower(0, 1, 3);
        for (int i = 0; i < 300; i++)
        {
            scene.Hear(RaftMessageKind.Append, 3, index: 2, logTerm: 3, entries: [Entry(3, 3)]);
        }

        scene.Hear(RaftMessageKind.Append, 3, index: 3, logTerm: 3, entries: [Entry(4, 3)]);
        scene.Say(durable: 2, append: [Entry(3, 3), Entry(4, 3)]);
        scene.Say(durable: 4);
        scene.Send(RaftMessageKind.AppendReply, 3, index: 4);
        scene.Say(commit: 0);
        scene.Hear(RaftMessageKind.Heartbeat, 3);
    }

    [Fact]
    public void A_correct_history_passes()
    {
        RefinementScene scene = Follower(1, 1, 2, 2);
        scene.Hear(RaftMessageKind.Vote, 4, from: 2, index: 2, logTerm: 3);
        scene.Say(term: 4, vote: "id2");
        scene.Send(RaftMessageKind.VoteReply, 4, to: 2);
        scene.Hear(RaftMessageKind.Append, 4, from: 2, index: 1, logTerm: 1, commit: 1, entries: [Entry(2, 3), First(3, 4)]);
        scene.Say(durable: 1, truncateFrom: 2, append: [Entry(2, 3), First(3, 4)], leader: "id2");
        scene.Say(durable: 3, leader: "id2");
        scene.Send(RaftMessageKind.AppendReply, 4, to: 2, index: 3);
        scene.Hear(RaftMessageKind.Heartbeat, 4, from: 2, commit: 3);
        scene.Say(commit: 3, leader: "id2");
        scene.Hear(RaftMessageKind.Snapshot, 4, from: 2, index: 5, logTerm: 4);
        scene.Say(append: [Entry(4, 4), Entry(5, 4)], commit: 5, leader: "id2", snapshot: new(new LogIndex(5), new Term(4)));
        scene.Send(RaftMessageKind.AppendReply, 4, to: 2, index: 5);
        scene.Restart();
        scene.Say(term: 4, configuration: Members([0, 1, 2]), commit: 5, vote: "id2");
        scene.Hear(RaftMessageKind.Heartbeat, 4, from: 2, commit: 5);
        scene.Hear(RaftMessageKind.TimeoutNow, 4, from: 2);
        scene.Say(term: 5, role: RaftRole.Candidate, vote: "id0");
        scene.Send(RaftMessageKind.Vote, 5, index: 5, logTerm: 4, isTransfer: true);
        scene.Hear(RaftMessageKind.VoteReply, 5);
        scene.Send(RaftMessageKind.Append, 5, index: 5, logTerm: 4, commit: 5, entries: [First(6, 5)]);
        scene.Say(role: RaftRole.Leader, append: [First(6, 5)], leader: "id0");
        scene.Hear(RaftMessageKind.AppendReply, 5, index: 6);
        scene.Send(RaftMessageKind.Append, 5, to: 2, index: 6, logTerm: 5, commit: 6);
        scene.Say(commit: 6, leader: "id0");
        scene.Send(RaftMessageKind.Heartbeat, 5, commit: 6);
        scene.Send(RaftMessageKind.TimeoutNow, 5);
        scene.Hear(RaftMessageKind.Vote, 6, index: 6, logTerm: 5);
        scene.Say(term: 6, role: RaftRole.Follower, vote: "id1");
    }
}
