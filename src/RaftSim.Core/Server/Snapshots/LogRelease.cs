using RaftSim.Raft;
using RaftSim.Storage;

namespace RaftSim.Server;

// What could break, and why it does not:
// 1. Entries are dropped that the state on disk lacks. The consensus drops only what a stored snapshot covers. A stub is written
//    only for a durable checkpoint, and a whole snapshot is replaced only by one that reaches as far.
// 2. A state that was lost or replaced by an older copy is used. It must reach the stub, or the server does not start.
// 3. Another server receives a stub. Only a snapshot that this run has taken or fetched is sent.
// 4. A follower never catches up. The snapshot and the log after it are kept until the follower has them, unless that log costs
//    more than two snapshots and the disk is short of space.
// 5. The stored log begins after the stored snapshot, which tools report as damage. If a start finds the state ahead of the log,
//    the log is not written until the stub is. That stub waits for nothing that needs more entries, such as the end of a restore.

/// <summary>
/// Decides which snapshot a server with a state on disk stores. Usually that is a stub, which has only the cluster's own state
/// and lets the consensus drop its log. A whole snapshot is taken when another server asks for one.
/// </summary>
internal sealed class LogRelease(
    ThisServer self, Reporter events, Applier applier, Checkpoints checkpoints, SnapshotTaker taker, SnapshotSender sender,
    SnapshotSchedule schedule, SnapshotStore store)
{
    // The stub to write once all followers have reached it. It does not move on, so that they can.
    private Checkpoints.Mark? _next;
    private MonoTime _lookAt;

    // Whether the snapshot that is being taken is for another server, and until when that server may take to ask for it.
    private bool _isForOther;
    private MonoTime _awaitedUntil;

    // The bytes committed before the stored snapshot, and the size of the latest whole one.
    private long _storedAt;
    private long _wholeBytes;

    // A start continues from a checkpoint, and does not know how much of the log is before it.
    private LogIndex? _startedAt;

    private LogIndex StoredEnd => store.Current?.Last.Index ?? LogIndex.Zero;

    /// <summary>Begins to write what is due. Nothing else may be using the store.</summary>
    public void BeginIfDue(MonoTime now)
    {
        _startedAt ??= self.Raft.SnapshotEnd.Index;
        if (sender.IsWholeWanted && applier.Restores.Current is { } restore)
        {
            events.RefuseOnce(EventAction.TakeSnapshot, ReasonCode.None, "a server needs a snapshot, but gets none until "
                + $"restore {restore.Name} ends: if the majority needs that server, restart {self.Options.Name}", self.Id);
        }

        if (taker.IsStubOwed && taker.IsIdle(now))
        {
            BeginStub(checkpoints.Durable!);
        }

        if (!taker.IsFree(now))
        {
            return;
        }

        if (sender.IsWholeWanted)
        {
            (sender.IsWholeWanted, _isForOther) = (false, true);
            checkpoints.Persist();
            taker.Begin();
        }
        else if (NextStub(now) is { } stub)
        {
            BeginStub(stub);
        }
    }

    /// <summary>Notes that the store has finished a snapshot.</summary>
    public void NoteStored(MonoTime now)
    {
        if (store.Current is { } current && current.Id != taker.Stub)
        {
            _storedAt = applier.BytesCommitted;
            _wholeBytes = checked((long)store.CurrentChunks * current.ChunkBytes);
            _awaitedUntil = _isForOther ? now + schedule.Patience : now;
            sender.NoteWhole();
        }

        _isForOther = false;
    }

    private void BeginStub(Checkpoints.Mark stub)
    {
        (_next, _storedAt) = (null, stub.Bytes);
        sender.Withdraw();
        taker.BeginStub(stub.Checkpoint);
    }

    private Checkpoints.Mark? NextStub(MonoTime now)
    {
        if (checkpoints.Durable is not { } durable || durable.Index < StoredEnd)
        {
            return null;
        }

        if (_next is null || _next.Index < StoredEnd)
        {
            (_next, _lookAt) = (IsWorthIt(durable) ? durable : null, now);
        }

        if (_next is null || now < _lookAt)
        {
            return null;
        }

        _lookAt = now + self.Options.HeartbeatInterval;
        if (!IsAnyBehind(_next.Index, now))
        {
            return IsAnyBehind(durable.Index, now) ? _next : durable;
        }

        return IsLogTooLong(now) ? durable : null;
    }

    private bool IsWorthIt(Checkpoints.Mark durable) =>
        (store.Current is { } current ? current.Id != taker.Stub : _startedAt > LogIndex.Zero)
        || (_startedAt > LogIndex.Zero && StoredEnd == _startedAt && durable.Index > StoredEnd)
        || durable.Index - StoredEnd >= self.Options.SnapshotEntries
        || durable.Bytes - _storedAt >= self.Options.SnapshotBytes;

    private bool IsLogTooLong(MonoTime now)
    {
        long bytes = applier.BytesCommitted - _storedAt;
        ulong entries = applier.Submitted - StoredEnd;

        // By default only bytes count, because many small entries cost far less than a copy of the state.
        bool isLong = bytes / SnapshotSchedule.PostponedTimesMax >= self.Options.SnapshotBytes
            || (self.Options.HasSnapshotEntries && entries / SnapshotSchedule.PostponedTimesMax >= self.Options.SnapshotEntries);
        return (isLong && bytes / 2 >= _wholeBytes && !schedule.MayGrowFor(entries, bytes, now))
            || (self.HasOtherEngine && entries >= SnapshotSchedule.OtherEngineEntriesMax);
    }

    private bool IsAnyBehind(LogIndex index, MonoTime now)
    {
        if (self.Raft.Role != RaftRole.Leader)
        {
            // With another engine, the winner of an election may have to send a snapshot before it counts as the leader.
            return now < _awaitedUntil || schedule.IsServing(now);
        }

        IReadOnlyList<ProgressStatus> progress = self.Raft.GetProgress();
        return self.Raft.Configuration.Servers.ToArray().Any(
            server => server.Id != self.Id && !progress.Any(known => known.Server == server.Id && known.Match >= index));
    }
}
