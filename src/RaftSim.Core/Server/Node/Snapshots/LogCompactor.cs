using RaftSim.Raft;
using RaftSim.Storage;

namespace RaftSim.Server;

// Safety argument (each hazard, then what prevents it):
// 1. Compaction drops entries that the on-disk state lacks. The engine compacts only what a stored snapshot covers. A
//    metadata-only snapshot is written only for a durable checkpoint, and a full snapshot is replaced only by one with at least
//    the same index.
// 2. A lost or rolled-back state is used. The state must reach the stored snapshot's index, or the server does not start.
// 3. A peer receives a metadata-only snapshot. Only a snapshot taken or fetched since the last startup is sent.
// 4. A follower never catches up. The snapshot and the log after it are retained until the follower has them, unless that log is
//    larger than two snapshots and the disk is low on space.
// 5. There is a gap between the stored snapshot and the stored log, which tools report as corruption. If startup finds the state
//    ahead of the log, the log is not written until the metadata-only snapshot is. That snapshot never waits for anything that
//    needs more entries, such as the end of a restore.

/// <summary>
/// Drives log compaction for an on-disk state machine. Usually it stores a metadata-only snapshot (just the manifest), which lets
/// the consensus engine compact its log. A full snapshot is taken when a peer requests one.
/// </summary>
internal sealed class LogCompactor(
    ThisServer self, Reporter events, Applier applier, Checkpoints checkpoints, SnapshotTaker taker, SnapshotSender sender,
    SnapshotSchedule schedule, SnapshotStore store)
{
    // The checkpoint to compact to once all followers have reached it. It stays fixed, so that they can catch up with it.
    private Checkpoints.CheckpointInfo? _nextCheckpoint;
    private MonoTime _checkAt;

    // Whether the snapshot in progress is for a peer, and the deadline for that peer to request it.
    private bool _isForPeer;
    private MonoTime? _storedForPeerAt;

    // The bytes committed before the stored snapshot, and the size of the latest full snapshot.
    private long _bytesAtSnapshot;
    private long _fullSnapshotBytes;

    // Startup resumes from a checkpoint without knowing how much of the log precedes it.
    private LogIndex? _startIndex;

    private LogIndex StoredEnd => store.Current?.Last.Index ?? LogIndex.Zero;

    /// <summary>Starts a metadata-only or a full snapshot if one is due. The store must be idle.</summary>
    public void BeginIfDue(MonoTime now)
    {
        _startIndex ??= self.Raft.SnapshotEnd.Index;
        if (sender.IsFullSnapshotNeeded && applier.Restores.Current is { } restore)
        {
            events.ReportRefusal(EventAction.TakeSnapshot, ReasonCode.None, "a server needs a snapshot, but gets none until "
                + $"restore {restore.Id} ends: if the majority needs that server, restart {self.Options.Name}", self.Id);
        }

        if (taker.NeedsMetadataSnapshot && taker.IsIdle(now))
        {
            BeginMetadataSnapshot(checkpoints.Durable!);
        }

        if (!taker.CanBegin(now))
        {
            return;
        }

        if (sender.IsFullSnapshotNeeded)
        {
            sender.IsFullSnapshotNeeded = false;
            _isForPeer = true;
            checkpoints.Persist();
            taker.Begin();
        }
        else if (NextCheckpoint(now) is { } checkpoint)
        {
            BeginMetadataSnapshot(checkpoint);
        }
    }

    /// <summary>Records that the store has finished a snapshot.</summary>
    public void HandleStored(MonoTime now)
    {
        if (store.Current is { } current && current.Id != taker.MetadataSnapshotId)
        {
            _bytesAtSnapshot = applier.BytesCommitted;
            _fullSnapshotBytes = checked((long)store.CurrentChunks * current.ChunkBytes);
            _storedForPeerAt = _isForPeer ? now : null;
            sender.MarkFullSnapshotStored();
        }

        _isForPeer = false;
    }

    private void BeginMetadataSnapshot(Checkpoints.CheckpointInfo checkpoint)
    {
        _nextCheckpoint = null;
        _bytesAtSnapshot = checkpoint.Bytes;
        sender.StopServing();
        taker.BeginMetadataSnapshot(checkpoint.Checkpoint);
    }

    private Checkpoints.CheckpointInfo? NextCheckpoint(MonoTime now)
    {
        if (checkpoints.Durable is not { } durable || durable.Index < StoredEnd)
        {
            return null;
        }

        if (_nextCheckpoint is null || _nextCheckpoint.Index < StoredEnd)
        {
            _nextCheckpoint = IsCompactionDue(durable) ? durable : null;
            _checkAt = now;
        }

        if (_nextCheckpoint is null || now < _checkAt)
        {
            return null;
        }

        _checkAt = now + self.Options.HeartbeatInterval;
        if (!IsAnyBehind(_nextCheckpoint.Index, now))
        {
            return IsAnyBehind(durable.Index, now) ? _nextCheckpoint : durable;
        }

        return IsLogTooLong(now) ? durable : null;
    }

    private bool IsCompactionDue(Checkpoints.CheckpointInfo durable)
    {
        bool hasResumed = _startIndex > LogIndex.Zero;
        bool lacksMetadataSnapshot = store.Current is { } current ? current.Id != taker.MetadataSnapshotId : hasResumed;
        bool isFirstSinceStart = hasResumed && StoredEnd == _startIndex && durable.Index > StoredEnd;
        return lacksMetadataSnapshot || isFirstSinceStart
            || durable.Index - StoredEnd >= self.Options.SnapshotEntries
            || durable.Bytes - _bytesAtSnapshot >= self.Options.SnapshotBytes;
    }

    private bool IsLogTooLong(MonoTime now)
    {
        long bytes = applier.BytesCommitted - _bytesAtSnapshot;
        ulong entries = applier.Submitted - StoredEnd;

        // By default only bytes count, because many small entries cost far less than a full snapshot.
        bool isLong = bytes / SnapshotSchedule.LogGrowthFactorMax >= self.Options.SnapshotBytes
            || (self.Options.HasSnapshotEntries && entries / SnapshotSchedule.LogGrowthFactorMax >= self.Options.SnapshotEntries);
        bool isTooCostly = isLong && bytes / 2 >= _fullSnapshotBytes && !schedule.MayRetainLog(entries, bytes, now);
        return isTooCostly || (!self.IsLogPaged && entries >= SnapshotSchedule.CustomEngineEntriesMax);
    }

    private bool IsAnyBehind(LogIndex index, MonoTime now)
    {
        if (self.Raft.Role != RaftRole.Leader)
        {
            // With a custom engine, the winner of an election may have to send a snapshot before it counts as the leader.
            return schedule.IsRecent(_storedForPeerAt, now) || schedule.IsServing(now);
        }

        IReadOnlyList<ProgressStatus> progress = self.Raft.GetProgress();
        return self.Raft.Configuration.Servers.ToArray().Any(server => server.Id != self.Id && !HasReached(server.Id));

        bool HasReached(ServerId id) => progress.Any(peer => peer.Server == id && peer.Match >= index);
    }
}
