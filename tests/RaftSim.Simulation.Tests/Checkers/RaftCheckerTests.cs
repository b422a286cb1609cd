using RaftSim.Raft;
using RaftSim.Simulation.Checkers;
using static RaftSim.Simulation.Tests.Checkers.Forge;

namespace RaftSim.Simulation.Tests.Checkers;

// A checker that cannot fail is worthless, so each one gets a run that breaks its invariant and one that does not.
public sealed class RaftCheckerTests
{
    // Two leaders in one term are detected, even if the first one has long stepped down (dissertation §3.2,
    // Election Safety).
    [Fact]
    public void Election_safety_detects_two_leaders_of_one_term()
    {
        ElectionSafety checker = new();
        Forge a = new(0);
        Forge b = new(1);
        checker.Observe(a.Say(term: 2, role: RaftRole.Leader));
        checker.Observe(a.Say(term: 3, role: RaftRole.Follower));
        checker.Observe(b.Say(term: 4, role: RaftRole.Leader));
        Forge c = new(2);
        Assert.Contains(
            "term 2",
            Caught(checker, () => checker.Observe(c.Say(term: 2, role: RaftRole.Leader))),
            StringComparison.Ordinal);
        Assert.Equal(2, checker.TermsLed);
    }

    // A server that forgets its term in a restart and leads the same term again counts as a second leader.
    [Fact]
    public void Election_safety_detects_a_server_that_leads_a_term_twice()
    {
        ElectionSafety checker = new();
        Forge a = new(0);
        checker.Observe(a.Say(term: 2, role: RaftRole.Leader));
        a.Restart();
        Caught(checker, () => checker.Observe(a.Say(term: 2, role: RaftRole.Leader)));
    }

    [Fact]
    public void Election_safety_detects_a_decreasing_term()
    {
        ElectionSafety checker = new();
        Forge a = new(0);
        checker.Observe(a.Say(term: 5));
        Caught(checker, () => checker.Observe(a.Say(term: 4)));
    }

    // Logs that agree on an entry but not on an earlier one are detected (dissertation §3.5, Log Matching).
    [Fact]
    public void Log_matching_detects_logs_that_agree_on_an_entry_but_not_before_it()
    {
        LogMatching checker = new();
        Forge a = new(0);
        Forge b = new(1);
        checker.Observe(a.Say(append: [Entry(1, 1, "x"), Entry(2, 2)]));
        Caught(checker, () => checker.Observe(b.Say(append: [Entry(1, 1, "y"), Entry(2, 2)])));
    }

    // The same holds for an entry that is not the first one observed at its index.
    [Fact]
    public void Log_matching_remembers_every_term_of_an_index()
    {
        LogMatching checker = new();
        Forge a = new(0);
        checker.Observe(a.Say(append: [Entry(1, 1), Entry(2, 1)]));
        checker.Observe(a.Say(truncateFrom: 2, append: [Entry(2, 3, "x")]));
        Forge b = new(1);
        checker.Observe(b.Say(append: [Entry(1, 1)]));
        Caught(checker, () => checker.Observe(b.Say(append: [Entry(2, 3, "y")])));
    }

    [Fact]
    public void Log_matching_detects_decreasing_terms_in_a_log()
    {
        LogMatching checker = new();
        Forge a = new(0);
        Caught(checker, () => checker.Observe(a.Say(append: [Entry(1, 2), Entry(2, 1)])));
    }

    // A leader of a later term that lacks a committed entry is detected (dissertation §3.6.3, Leader Completeness).
    [Fact]
    public void Leader_completeness_detects_a_later_leader_without_a_committed_entry()
    {
        CommitHistory history = new();
        LeaderCompleteness checker = new(history);
        Forge a = new(0);
        Observe(a.Say(term: 2, role: RaftRole.Leader, append: [Entry(1, 2), Entry(2, 2)]), history, checker);
        Observe(a.Say(commit: 2), history, checker);
        Forge b = new(1);
        ServerObservation late = b.Say(term: 3, role: RaftRole.Leader, append: [Entry(1, 2)]);
        history.Record(late);
        Assert.Contains("index 2", Caught(checker, () => checker.Observe(late)), StringComparison.Ordinal);
    }

    // The same holds if the entry is committed after the later leader was elected.
    [Fact]
    public void Leader_completeness_detects_a_commit_that_a_later_leader_lacks()
    {
        CommitHistory history = new();
        LeaderCompleteness checker = new(history);
        Forge a = new(0);
        Forge b = new(1);
        Observe(a.Say(term: 2, role: RaftRole.Leader, append: [Entry(1, 2)]), history, checker);
        Observe(b.Say(term: 3, role: RaftRole.Leader), history, checker);
        ServerObservation commit = a.Say(commit: 1);
        history.Record(commit);
        Caught(checker, () => checker.Observe(commit));
    }

    [Fact]
    public void Leader_completeness_allows_a_late_leader_of_an_earlier_term()
    {
        CommitHistory history = new();
        LeaderCompleteness checker = new(history);
        Forge a = new(0);
        Forge b = new(1);
        Observe(a.Say(term: 5, role: RaftRole.Leader, append: [Entry(1, 5)]), history, checker);
        Observe(a.Say(commit: 1), history, checker);
        Observe(b.Say(term: 4, role: RaftRole.Leader), history, checker);
    }

    // A leader that rewrites its own log is detected (dissertation §3.2, Leader Append-Only).
    [Fact]
    public void Leader_append_only_detects_a_leader_that_rewrites_its_log()
    {
        LeaderAppendOnly checker = new();
        Forge a = new(0);
        checker.Observe(a.Say(term: 2, role: RaftRole.Leader, append: [Entry(1, 1), Entry(2, 2)]));
        checker.Observe(a.Say(append: [Entry(3, 2)]));
        Caught(checker, () => checker.Observe(a.Say(truncateFrom: 3, append: [Entry(3, 2, "other")])));
    }

    // A server that commits a different entry at the same index is detected (dissertation §3.6).
    [Fact]
    public void Committed_never_changes_detects_two_commits_of_one_index()
    {
        CommitHistory history = new();
        CommitsNeverChange checker = new(history);
        Forge a = new(0);
        Forge b = new(1);
        Observe(a.Say(append: [Entry(1, 1), Entry(2, 1)], commit: 2), history, checker);

        // Its later commits must not replace the record.
        ServerObservation other = b.Say(append: [Entry(1, 1), Entry(2, 3), Entry(3, 3)], commit: 3);
        Assert.Contains("at index 2", Caught(checker, () => Observe(other, history, checker)), StringComparison.Ordinal);
    }

    [Fact]
    public void Committed_never_changes_detects_commits_that_go_back_or_beyond_the_log()
    {
        CommitHistory history = new();
        CommitsNeverChange checker = new(history);
        Forge a = new(0);
        Observe(a.Say(append: [Entry(1, 1), Entry(2, 1)], commit: 2), history, checker);
        Caught(checker, () => Observe(a.Say(commit: 1), history, checker));
        Caught(checker, () => Observe(new Forge(1).Say(append: [Entry(1, 1)], commit: 2), history, checker));
        Forge c = new(2);
        Observe(c.Say(append: [Entry(1, 1), Entry(2, 1)], commit: 2), history, checker);
        Caught(checker, () => Observe(c.Say(truncateFrom: 2), history, checker));
    }

    // A leader that commits an entry before it is durable on a majority is detected (dissertation §3.6.2).
    [Fact]
    public void Committed_on_quorum_detects_a_commit_that_a_majority_does_not_hold()
    {
        CommittedOnQuorum checker = new();
        Configuration three = Members([0, 1, 2]);
        Forge leader = new(0);
        Forge follower = new(1);
        checker.Observe(leader.Say(term: 2, role: RaftRole.Leader, configuration: three, append: [Entry(1, 2), Entry(2, 2)]));
        checker.Observe(follower.Say(term: 2, configuration: three, durable: 1, append: [Entry(1, 2), Entry(2, 2)]));
        checker.Observe(leader.Say(commit: 1));
        Caught(checker, () => checker.Observe(leader.Say(commit: 2)));
    }

    [Fact]
    public void Committed_on_quorum_counts_disks_of_servers_that_are_down()
    {
        CommittedOnQuorum checker = new();
        Forge leader = new(0);
        Forge follower = new(1);
        checker.Observe(follower.Say(term: 2, append: [Entry(1, 2)]));
        ((IChecker)checker).Stopped(1);
        checker.Observe(leader.Say(term: 2, role: RaftRole.Leader, configuration: Members([0, 1]), append: [Entry(1, 2)]));
        checker.Observe(leader.Say(configuration: Members([0, 1, 2, 3]), commit: 1));
    }

    [Fact]
    public void Committed_on_quorum_does_not_count_non_voters()
    {
        CommittedOnQuorum checker = new();
        Forge leader = new(0);
        Forge nonVoter = new(2);
        checker.Observe(nonVoter.Say(term: 2, append: [Entry(1, 2)]));
        checker.Observe(leader.Say(
            term: 2, role: RaftRole.Leader, configuration: Members([0, 1], 2), append: [Entry(1, 2)]));
        Caught(checker, () => checker.Observe(leader.Say(commit: 1)));
    }

    private static void Observe(in ServerObservation observation, CommitHistory history, IChecker checker)
    {
        history.Record(observation);
        checker.Observe(observation);
    }
}
