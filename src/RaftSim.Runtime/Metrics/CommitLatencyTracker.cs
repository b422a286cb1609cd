using RaftSim.Raft;

namespace RaftSim.Runtime;

/// <summary>
/// Tracks when the leader accepted its uncommitted entries, to measure commit latency. Entries of one round share one record.
/// Raft limits the number of uncommitted entries, so this is bounded, too. May be used only within a round.
/// </summary>
internal sealed class CommitLatencyTracker
{
    private readonly Queue<(LogIndex Through, MonoTime TakenAt)> _accepted = new();
    private Term? _term;
    private LogIndex _lastRecorded;
    private LogIndex _committed;

    /// <summary>Records the state of the server after a round that began at <paramref name="startedAt"/>.</summary>
    /// <returns>Whether the server has become the leader in this round.</returns>
    public bool Record(IConsensus raft, in RaftStatus status, MonoTime startedAt)
    {
        if (status.Role != RaftRole.Leader)
        {
            // From now on only other servers know whether and when the accepted entries are committed.
            _accepted.Clear();
            _term = null;
            return false;
        }

        bool isNewLeader = _term != status.Term;
        if (isNewLeader)
        {
            // The acceptance times of entries from earlier leaders are unknown.
            _accepted.Clear();
            _term = status.Term;
            _lastRecorded = LastUntimedIndex(raft, status);
            _committed = _lastRecorded;
        }

        if (status.LastIndex > _lastRecorded)
        {
            _lastRecorded = status.LastIndex;
            _accepted.Enqueue((_lastRecorded, startedAt));
        }

        return isNewLeader;
    }

    /// <summary>Whether there is a committed entry to report.</summary>
    public bool HasCommitted(LogIndex commit) => _accepted.Count > 0 && _committed < commit;

    /// <summary>Takes the oldest committed entries that were not reported yet, all accepted in the same round.</summary>
    public (long Count, MonoTime TakenAt) TakeCommitted(LogIndex commit)
    {
        (LogIndex through, MonoTime acceptedAt) = _accepted.Peek();
        LogIndex before = _committed;
        _committed = LogIndex.Min(through, commit);
        if (_committed == through)
        {
            _accepted.Dequeue();
        }

        return ((long)(_committed.Value - before.Value), acceptedAt);
    }

    // All entries of the leader's own term were appended in this round.
    private static LogIndex LastUntimedIndex(IConsensus raft, in RaftStatus status)
    {
        LogIndex last = status.LastIndex;
        while (last > status.LogStart.Index && raft.IsOfTerm(last, status.Term))
        {
            last = last.Previous;
        }

        return last;
    }
}
