using RaftSim.Raft;

namespace RaftSim.Runtime;

/// <summary>
/// The times when a leader's loop accepted the entries that are not committed yet. Entries of one round share one
/// record. Raft limits the number of waiting entries, so this is bounded, too. Only a round may use it.
/// </summary>
internal sealed class CommitTimes
{
    private readonly Queue<(LogIndex Through, long TakenAt)> _taken = new();
    private Term? _term;
    private LogIndex _noted;
    private LogIndex _committed;

    // The end of the log after the previous round, if that round had no listener.
    private LogIndex _unwatched;

    /// <summary>Records the state of the server after a round that began at <paramref name="startedAt"/>.</summary>
    public void Note(IConsensus raft, in RaftStatus status, long startedAt)
    {
        LogIndex unwatched = LogIndex.Min(_unwatched, status.LastIndex);
        _unwatched = LogIndex.Zero;
        if (status.Role != RaftRole.Leader)
        {
            // From now on only other servers know whether and when the accepted entries are committed.
            _taken.Clear();
            _term = null;
            return;
        }

        if (_term != status.Term)
        {
            // The times of entries are unknown if they came from other leaders, or while there was no listener.
            _taken.Clear();
            _term = status.Term;
            _noted = EndOfUntimed(raft, status, unwatched);
            _committed = _noted;
        }

        if (status.LastIndex > _noted)
        {
            _noted = status.LastIndex;
            _taken.Enqueue((_noted, startedAt));
        }
    }

    /// <summary>Whether there is a committed entry to report.</summary>
    public bool HasCommitted(LogIndex commit) => _taken.Count > 0 && _committed < commit;

    /// <summary>Gets the time when the loop accepted the oldest committed entry that was not reported yet.</summary>
    public bool TryTakeCommitted(LogIndex commit, out long takenAt)
    {
        takenAt = 0;
        if (!HasCommitted(commit))
        {
            return false;
        }

        (LogIndex through, takenAt) = _taken.Peek();
        _committed = _committed.Next;
        if (_committed >= through)
        {
            _taken.Dequeue();
        }

        return true;
    }

    /// <summary>Forgets all times while there is no listener. The next <see cref="Note"/> starts again.</summary>
    /// <param name="last">The end of the log after the round.</param>
    public void Forget(LogIndex last)
    {
        _unwatched = last;
        _taken.Clear();
        _term = null;
    }

    // The entries of the leader's own term after the unwatched ones have all come in this round.
    private static LogIndex EndOfUntimed(IConsensus raft, in RaftStatus status, LogIndex unwatched)
    {
        LogIndex last = status.LastIndex;
        while (last > LogIndex.Max(status.LogStart.Index, unwatched) && raft.IsOfTerm(last, status.Term))
        {
            last = last.Previous;
        }

        return last;
    }
}
