using RaftSim.Raft;
using RaftSim.Storage;

namespace RaftSim.Server;

/// <summary>
/// Decides when the log is long enough for another snapshot. By default it must be as large as the last snapshot, so that
/// snapshots cost about what the log does (dissertation §5.1.2).
/// </summary>
internal sealed class SnapshotSchedule(ThisServer self, WatchedDisk disk, SnapshotStore store)
{
    // The multiple of its usual size that the log may reach while retained for a peer, regardless of free space.
    public const int LogGrowthFactorMax = 4;

    // An engine that does not page its log may not cope with a very long one.
    public const ulong CustomEngineEntriesMax = 250_000;

    // The servers that have requested the stored snapshot, and are not known to have caught up since.
    private readonly List<ServerId> _fetchers = [];
    private MonoTime? _servedAt;
    private MonoTime _checkAt;
    private LogIndex? _commitAtCheck;
    private (long Bytes, MonoTime Until) _freeSpace;

    /// <summary>How long a peer may be unresponsive before the snapshot and log are no longer retained for it.</summary>
    public Duration PeerTimeout => self.Options.ElectionTimeout * 10;

    // The last chunk may be almost empty, so it does not count.
    private long StoredBytes =>
        store.Current is { } stored ? (long)(Math.Max(store.CurrentChunks, 1) - 1) * stored.ChunkBytes : 0;

    /// <summary>Whether to take a snapshot, given the entries since the last one and their bytes.</summary>
    public bool IsDue(ulong entries, long bytes, MonoTime now)
    {
        ServerOptions options = self.Options;
        bool isWorthwhile = bytes >= StoredBytes || (!self.IsLogPaged && entries >= CustomEngineEntriesMax);
        bool isDueByEntries = entries >= options.SnapshotEntries && (options.HasSnapshotEntries || isWorthwhile);
        bool isDueByBytes = bytes >= options.SnapshotBytes && (options.HasSnapshotBytes || bytes >= StoredBytes);
        bool isLong = bytes / LogGrowthFactorMax >= Math.Max(options.SnapshotBytes, StoredBytes);
        bool isDue = isDueByEntries || isDueByBytes;
        bool isPostponed = isDue && (isLong ? MayRetainLog(entries, bytes, now) : PollCatchingUp(now));
        return isDue && !isPostponed;
    }

    /// <summary>
    /// Whether to retain an already long log because a peer is catching up. Under heavy write load, that peer would otherwise
    /// keep restarting its fetch. The log may grow until it is as large as the remaining free space.
    /// </summary>
    public bool MayRetainLog(ulong entries, long bytes, MonoTime now)
    {
        if (!PollCatchingUp(now) || (!self.IsLogPaged && entries >= CustomEngineEntriesMax))
        {
            return false;
        }

        // Cached, because this runs in every event-loop iteration and querying the free space is slow.
        if (now >= _freeSpace.Until)
        {
            _freeSpace = (disk.FreeBytes ?? 0, now + self.Options.HeartbeatInterval);
        }

        return bytes + StoredBytes < _freeSpace.Bytes;
    }

    /// <summary>Whether another server is expected to request more of the stored snapshot.</summary>
    public bool IsServing(MonoTime now) => IsRecent(_servedAt, now);

    /// <summary>Whether <see cref="PeerTimeout"/> has yet to pass since a time.</summary>
    public bool IsRecent(MonoTime? time, MonoTime now) => self.Listening.Elapsed(time, now) < PeerTimeout;

    /// <summary>Records that a server has requested a chunk of the stored snapshot.</summary>
    public void RecordRequest(ServerId from, MonoTime now)
    {
        _servedAt = now;
        _commitAtCheck = null;
        if (!_fetchers.Contains(from))
        {
            _fetchers.Add(from);
        }
    }

    // A server needs the snapshot while it fetches it, and the log after it until it has loaded the snapshot and received that
    // log. Another snapshot would drop both, and the server would have to start again.
    private bool PollCatchingUp(MonoTime now)
    {
        if (IsServing(now))
        {
            return true;
        }

        if (_fetchers.Count > 0 && now >= _checkAt)
        {
            DropCaughtUp(_commitAtCheck ?? self.Raft.Commit, now);
            _checkAt = now + self.Options.ElectionTimeout;
            _commitAtCheck = self.Raft.Commit;
        }

        return _fetchers.Count > 0;
    }

    private void DropCaughtUp(LogIndex target, MonoTime now)
    {
        IReadOnlyList<ProgressStatus> all = self.Raft.GetProgress();
        _fetchers.RemoveAll(id => !IsCatchingUp(id));

        bool IsCatchingUp(ServerId id) => all.Any(p => p.Server == id && p.Match < target && IsRecent(p.LastContact, now));
    }
}
