namespace RaftSim.Raft;

// Deviation: the paper has no rule for a leader with a disk that hangs while its heartbeats still go out. Stepping down is always
// safe, so only liveness could break, by a leader that is deposed too readily.
//
// The leader steps down when another voter has written more of its log than its own disk for an election timeout. Its heartbeats
// would otherwise keep it leader although the other server would be a faster leader. A follower may also need a snapshot next,
// which the leader could not read. If every majority already waits for entries or a snapshot from that disk, no voter can get
// ahead, and the leader steps down when a write has hung for five election timeouts.

/// <summary>Detects a slow or hung disk on the leader, which then steps down. One instance per term.</summary>
internal sealed class LeaderDiskMonitor(Duration electionTimeout)
{
    // Without evidence of a faster disk on another voter, step down only for a hung disk, not one that is busy with a snapshot.
    private const int HangTimeouts = 5;

    // The highest index that another voter has reported as written, and the index that the local disk must reach by the deadline.
    private LogIndex _peerDurableMax;
    private LogIndex _target;

    private (LogIndex Durable, MonoTime Since)? _stall;

    /// <summary>When the leader steps down, because another voter has been ahead of its disk for an election timeout.</summary>
    public MonoTime Deadline { get; private set; } = MonoTime.Never;

    /// <summary>Compares the leader's durable index with that of another voter, if one has reported it.</summary>
    public void Compare(LogIndex durable, LogIndex peerDurable, MonoTime now)
    {
        _peerDurableMax = LogIndex.Max(_peerDurableMax, peerDurable);
        if (Deadline == MonoTime.Never || durable >= _target)
        {
            _target = _peerDurableMax;
            Deadline = durable < _peerDurableMax ? now + electionTimeout : MonoTime.Never;
        }
    }

    /// <summary>
    /// Returns whether the disk has blocked the quorum for too long without completing a write. Voters that wait for entries or a
    /// snapshot from that disk can never get ahead of it.
    /// </summary>
    public bool DetectHang(LogIndex durable, bool blocksQuorum, MonoTime now)
    {
        if (!blocksQuorum)
        {
            _stall = null;
        }
        else if (_stall?.Durable != durable)
        {
            _stall = (durable, now);
        }

        return now - _stall?.Since >= electionTimeout * HangTimeouts;
    }
}
