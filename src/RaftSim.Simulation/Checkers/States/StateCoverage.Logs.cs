using RaftSim.Raft;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation.States;

// Log states: truncation and commits.
internal sealed partial class StateCoverage
{
    private const ulong ManyThreshold = 100;
    private const ulong SomeThreshold = 10;

    // Handles entries that were removed or replaced.
    private void OnTruncated(TrackedNode node, in ServerObservation step)
    {
        if (step.Now.LogStart.Index >= step.ChangedFrom)
        {
            Mark(SimState.SnapshotOverOther);
            return;
        }

        ulong lost = node.LastIndex - step.ChangedFrom + 1;
        Mark(SimState.TailOfTenLost, lost >= SomeThreshold);
        Mark(SimState.TailOfHundredLost, lost >= ManyThreshold);
        Mark(SimState.OwnEntriesLost, node.LastTerm == node.LedTerm);
        Mark(SimState.ConfigurationLost, node.ConfigurationIndex >= step.ChangedFrom);
        Mark(SimState.EverythingOpenLost, lost >= 2 && step.ChangedFrom == node.Commit.Next);
    }

    private void ObserveAppend(TrackedNode node, in ServerObservation step)
    {
        Mark(SimState.OldLeaderAppends, step.Now.Role == RaftRole.Leader && step.Now.Term < _leaderTerm
            && step.Now.LastIndex > node.LastIndex);
    }

    private void ObserveCommit(TrackedNode node, in ServerObservation step)
    {
        LogIndex commit = step.Now.Commit;
        Mark(SimState.HundredCommitted, commit - node.Commit >= ManyThreshold);
        bool leads = step.Now.Role == RaftRole.Leader;
        if (commit > step.Now.DurableIndex)
        {
            Mark(leads ? SimState.LeaderDiskBehindCommit : SimState.FollowerDiskBehindCommit);
        }

        if (!leads)
        {
            return;
        }

        // The very first entry belongs to a term without a leader.
        Term first = step.Log.TermAt(node.Commit.Next);
        if (first < step.Now.Term && node.Commit > LogIndex.Zero)
        {
            Mark(SimState.EarlierTermCommitted);
            Mark(SimState.ThreeTermsCommitted, HasTermBetween(step.Log, node.Commit.Next, commit));
        }
    }

    // Returns whether the entries between two positions belong to at least three terms.
    private static bool HasTermBetween(ReplicaLog log, LogIndex from, LogIndex to)
    {
        Term first = log.TermAt(from);
        Term last = log.TermAt(to);
        for (LogIndex index = from.Next; index < to; index = index.Next)
        {
            Term term = log.TermAt(index);
            if (term > first && term < last)
            {
                return true;
            }
        }

        return false;
    }
}
