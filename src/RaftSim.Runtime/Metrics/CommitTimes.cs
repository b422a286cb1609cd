using RaftSim.Raft;

namespace RaftSim.Runtime;

/// <summary>
/// Tracks when the leader accepted its uncommitted entries, to measure commit latency. Entries of one round share one record.
/// Raft limits the number of uncommitted entries, so this is bounded, too. May be used only within a round.
/// </summary>
internal sealed class CommitTimes
{
    private readonly Queue<(LogIndex Through, MonoTime TakenAt)> _taken = new();
    private Term? _term;
    private LogIndex _noted;
    private LogIndex _committed;

    /// <summary>Records the state of the server after a round that began at <paramref name="startedAt"/>.</summary>
    /// <returns>Whether the server has become the leader in this round.</returns>
    public bool Note(IConsensus raft, in RaftStatus status, MonoTime startedAt)
    {
        if (status.Role != RaftRole.Leader)
        {
            // From now on only other servers know whether and when the accepted entries are committed.
            _taken.Clear();
            _term = null;
            return false;
        }

        bool isNew = _term != status.Term;
        if (isNew)
        {
            // The acceptance times of entries from earlier leaders are unknown.
            _taken.Clear();
            _term = status.Term;
            _noted = EndOfUntimed(raft, status);
            _committed = _noted;
        }

        if (status.LastIndex > _noted)
        {
            _noted = status.LastIndex;
            _taken.Enqueue((_noted, startedAt));
        }

        return isNew;
    }

    /// <summary>Whether there is a committed entry to report.</summary>
    public bool HasCommitted(LogIndex commit) => _taken.Count > 0 && _committed < commit;

    /// <summary>Takes the oldest committed entries that were not reported yet, all accepted in the same round.</summary>
    public (long Count, MonoTime TakenAt) TakeCommitted(LogIndex commit)
    {
        (LogIndex through, MonoTime takenAt) = _taken.Peek();
        LogIndex before = _committed;
        _committed = LogIndex.Min(through, commit);
        if (_committed == through)
        {
            _taken.Dequeue();
        }

        return ((long)(_committed.Value - before.Value), takenAt);
    }

    // All entries of the leader's own term were appended in this round.
    private static LogIndex EndOfUntimed(IConsensus raft, in RaftStatus status)
    {
        LogIndex last = status.LastIndex;
        while (last > status.LogStart.Index && raft.IsOfTerm(last, status.Term))
        {
            last = last.Previous;
        }

        return last;
    }
}
