using RaftSim.Raft;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.States;

// Election states: candidacies, their results, and leader changes.
internal sealed partial class StateCoverage
{
    private const ulong ManyTerms = 5;
    private const ulong UncommittedMin = 10;
    private static readonly Duration _longLeaderless = Duration.Seconds(30);

    // The latest term with a candidate, the number of candidates in it, and the last term with a split vote.
    private Term _candidateTerm;
    private int _candidates;
    private Term _splitTerm;

    // The latest term that had a leader, that leader, since when it has led, and since when there has been no leader.
    private Term _leaderTerm;
    private int _leader = -1;
    private Duration _leaderSince;
    private Duration? _firstLeaderAt;
    private Duration _leaderlessSince;
    private int _leaders;

    private void ObserveElection(TrackedNode node, in ServerObservation step)
    {
        RaftRole before = step.Before.Role;
        RaftRole role = step.Now.Role;
        bool isSameTerm = step.Before.Term == step.Now.Term;
        bool campaigns = role is RaftRole.PreCandidate or RaftRole.Candidate;
        if (campaigns && before != role)
        {
            Mark(SimState.CampaignWithoutVote, !step.Now.Configuration.IsVoter(step.Now.Self));
        }

        if (role == RaftRole.Candidate && (before != role || !isSameTerm))
        {
            OnCandidacy(step.Now.Term);
        }

        if (step.BecameLeader)
        {
            OnElected(node, step);
        }
        else if (before == RaftRole.Leader && role != RaftRole.Leader)
        {
            OnStepDown(node, step, isSameTerm);
        }

        if (role == RaftRole.Follower && isSameTerm && !step.Now.Leader.IsNone)
        {
            Mark(SimState.CandidateFollows, before == RaftRole.Candidate);
            Mark(SimState.PreCandidateFollows, before == RaftRole.PreCandidate);
        }
    }

    private void OnCandidacy(Term term)
    {
        if (term > _candidateTerm)
        {
            _candidateTerm = term;
            _candidates = 0;
        }

        if (term == _candidateTerm)
        {
            _candidates++;
        }

        Mark(SimState.ThreeCandidates, _candidates >= 3);
        if (_candidates >= 2 && _leaderTerm < _candidateTerm)
        {
            _splitTerm = _candidateTerm;
        }
    }

    private void OnElected(TrackedNode node, in ServerObservation step)
    {
        Term term = step.Now.Term;

        // A term with split votes has certainly ended without a leader once a later term has one.
        Mark(SimState.SplitVote, _splitTerm > _leaderTerm && _splitTerm < term);
        Mark(SimState.WonAfterSplitVote, _splitTerm > _leaderTerm && _splitTerm.Next == term);
        Mark(SimState.FiveTermsUnled, term.Value > _leaderTerm.Value + ManyTerms);
        Duration leaderless = _leaders == 0 ? now() - _leaderlessSince : Duration.Zero;
        Mark(SimState.ThirtySecondsUnled, leaderless >= _longLeaderless);
        Mark(SimState.LeaderAgain, _leader == step.Server);
        Mark(SimState.LeaderAgainAfterRestart, _leader == step.Server && node.LedIncarnation != step.Incarnation);
        Mark(SimState.ElectedWithOpenEnd, step.Now.LastIndex.Value > step.Now.Commit.Value + UncommittedMin);
        foreach (TrackedNode other in _nodes)
        {
            Mark(SimState.ElectedWithShorterLog, other != node && other.IsUp && other.LastIndex >= step.Now.LastIndex);
            Mark(SimState.TransferTargetElected, other.IsLeader && other.TransferTarget == step.Now.Self);
        }

        _leaders++;
        Mark(SimState.TwoLeaders, _leaders >= 2);
        node.LedTerm = term;
        node.LedIncarnation = step.Incarnation;
        node.LedFrom = now();
        if (term > _leaderTerm)
        {
            _leaderTerm = term;
            _leader = step.Server;
            _leaderSince = now();
            _firstLeaderAt ??= now();
        }
    }

    private void OnStepDown(TrackedNode node, in ServerObservation step, bool isSameTerm)
    {
        EndLeadership(node);
        if (!isSameTerm)
        {
            // The leader was deposed by a newer term, which is the common case.
            return;
        }

        if (step.Now.ConfigurationIndex <= step.Now.Commit && !step.Now.Configuration.IsVoter(step.Now.Self))
        {
            Mark(SimState.LeaderRemovesItself);
        }
        else
        {
            bool lags = step.Now.DurableIndex < step.Now.Commit;
            Mark(lags ? SimState.LeaderYieldsToFasterDisks : SimState.LeaderLosesQuorum);
        }
    }

    private void EndLeadership(TrackedNode node)
    {
        node.LedTo = now();
        _leaders--;
        if (_leaders == 0)
        {
            _leaderlessSince = now();
        }
    }

    private void MarkRoleAtStop(TrackedNode node)
    {
        Mark(SimState.CandidateStops, node.Role == RaftRole.Candidate);
        bool hasVoted = !node.Vote.IsNone && node.Vote != node.Self;
        Mark(SimState.CrashAfterVote, hasVoted && node.VoteSentTerm < node.Term);
        if (node.Role == RaftRole.Leader)
        {
            EndLeadership(node);
            Mark(SimState.LeaderStopsUnready, node.Log.TermAt(LogIndex.Min(node.Commit, node.Log.LastIndex)) < node.Term);
            Mark(SimState.LeaderStopsWithOpenEnd, node.LastIndex > node.Commit);
            Mark(SimState.TransferStops, !node.TransferTarget.IsNone);
        }
    }

    private void ObserveTransfer(TrackedNode node, in ServerObservation step)
    {
        ServerId target = step.Now.TransferTarget;
        bool isStillLeader = step.Now.Role == RaftRole.Leader && step.Before.Term == step.Now.Term;
        Mark(SimState.TransferGivenUp, isStillLeader && target.IsNone);
        if (!target.IsNone && Find(target) is { } transferee && transferee != node)
        {
            Mark(SimState.TransferToDown, !transferee.IsUp);
            Mark(SimState.TransferToBehind, transferee.LastIndex < step.Now.LastIndex);
        }
    }
}
