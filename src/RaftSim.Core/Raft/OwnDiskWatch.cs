namespace RaftSim.Raft;

// Deviation: the paper has no rule for a leader with a disk that hangs while its heartbeats still go out. Stepping down is always
// safe, so only liveness could break, by a leader that is deposed too readily.

/// <summary>Detects a slow or hung disk on the leader, which then steps down. One instance per term.</summary>
internal sealed class OwnDiskWatch(Duration electionTimeout)
{
    // Without evidence of a faster disk on another voter, step down only for a hung disk, not one that is busy with a snapshot.
    private const int HangTimeouts = 5;

    // The highest index that another voter has reported as written, and the index that the local disk must reach by the deadline.
    private LogIndex _mostWritten;
    private LogIndex _mark;

    private (LogIndex Durable, MonoTime Since)? _holdUp;

    /// <summary>When the leader steps down, because another voter has been ahead of its disk for an election timeout.</summary>
    public MonoTime Deadline { get; private set; } = MonoTime.Never;

    /// <summary>Compares the leader's durable index with that of another voter, if one has reported it.</summary>
    public void Compare(LogIndex durable, LogIndex written, MonoTime now)
    {
        _mostWritten = LogIndex.Max(_mostWritten, written);
        if (Deadline == MonoTime.Never || durable >= _mark)
        {
            _mark = _mostWritten;
            Deadline = durable < _mostWritten ? now + electionTimeout : MonoTime.Never;
        }
    }

    /// <summary>
    /// Returns whether the disk has blocked the quorum for too long without completing a write. Voters that wait for entries or a
    /// snapshot from that disk can never get ahead of it.
    /// </summary>
    public bool Hangs(LogIndex durable, bool holdsUpMajority, MonoTime now)
    {
        if (!holdsUpMajority)
        {
            _holdUp = null;
        }
        else if (_holdUp?.Durable != durable)
        {
            _holdUp = (durable, now);
        }

        return now - _holdUp?.Since >= electionTimeout * HangTimeouts;
    }
}
