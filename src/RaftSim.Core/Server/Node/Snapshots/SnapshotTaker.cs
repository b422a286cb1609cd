using RaftSim.Storage;

namespace RaftSim.Server;

/// <summary>
/// Takes snapshots of the local state for log compaction (dissertation §5.1). The state is captured between two commands, then
/// read and written chunk by chunk while the server continues its work.
/// </summary>
internal sealed class SnapshotTaker(
    ThisServer self, WatchedDisk disk, SkipState skips, Reporter events, IdGenerator identities, Applier applier,
    SnapshotStore store, SnapshotSchedule schedule)
{
    // The backoff after a failed attempt, so that a full disk is not retried on every command.
    private static readonly Duration _backoff = Duration.Seconds(10);

    // A state machine that fails is likely to fail again, and each attempt blocks commands while it saves the state.
    private static readonly Duration _failureBackoffMax = Duration.Seconds(320);

    private SnapshotInProgress? _current;
    private Duration _failureBackoff = _backoff;
    private bool _isUnsupported;
    private bool _isCorrupt;
    private int _restoresSaved;
    private MonoTime _notBefore;

    // The log bytes that attempts since this snapshot were to cover. They still count if those attempts failed.
    private (LogIndex Snapshot, long Bytes) _attempted;

    public bool IsTaking => _current is not null;

    /// <summary>Whether a snapshot has been captured, and is not stored yet.</summary>
    public bool IsWriting => _current is { IsCaptured: true };

    /// <summary>The number of the latest snapshot that was captured; <see langword="null"/> for none.</summary>
    public ulong? LatestCaptured { get; private set; }

    /// <summary>Why the state machine has failed the latest snapshot; <see langword="null"/> if it has not.</summary>
    public string? Failure { get; private set; }

    /// <summary>The latest metadata-only snapshot that was begun.</summary>
    public SnapshotId MetadataSnapshotId { get; private set; }

    /// <summary>Whether the log begins after the stored snapshot, because the on-disk state was ahead of both.</summary>
    public bool NeedsMetadataSnapshot =>
        self.HasStateOnDisk && self.Raft.LogStart.Index > (store.Current?.Last.Index ?? LogIndex.Zero);

    // After an operator's restore, the log contains the whole state once more.
    private bool IsForced => _isCorrupt || applier.Restores.CompletedCount != _restoresSaved
        || skips.NeedsSnapshotAfter(self.Raft.SnapshotEnd.Index);

    private long UnsavedBytes =>
        applier.BytesSinceSnapshot + (_attempted.Snapshot == self.Raft.SnapshotEnd.Index ? _attempted.Bytes : 0);

    /// <summary>Begins a snapshot if enough has been committed since the last one.</summary>
    public void BeginIfDue(MonoTime now)
    {
        LogIndex last = self.Raft.SnapshotEnd.Index;
        if (!CanBegin(now) || applier.Submitted <= last)
        {
            return;
        }

        if (IsForced || schedule.IsDue(applier.Submitted - last, UnsavedBytes, now))
        {
            Begin();
        }
    }

    /// <summary>Whether a snapshot can be begun. One from an unchecked replay would make a changed state permanent.</summary>
    public bool CanBegin(MonoTime now) =>
        IsIdle(now) && !_isUnsupported && !applier.Queue.IsBlocked && applier.Restores.Current is null
        && applier.Submitted >= self.ReplayCheckIndex;

    /// <summary>Whether a metadata-only snapshot can be begun. It does not involve the state machine.</summary>
    public bool IsIdle(MonoTime now) => _current is null && !applier.HasPendingSnapshot && now >= _notBefore;

    /// <summary>Begins a snapshot that has only the manifest of a durable checkpoint.</summary>
    public void BeginMetadataSnapshot(StateCheckpoint checkpoint)
    {
        MetadataSnapshotId = identities.NewSnapshotId();
        StoredSnapshot stored = new(MetadataSnapshotId, self.Cluster, checkpoint.Last, self.Options.SnapshotChunkBytes);
        _current = new(identities.NextNumber(), checkpoint.Handle, stored, checkpoint.Manifest with { IsMetadataOnly = true });
        Write(_current, checksum: null);
    }

    /// <summary>Handles the completion of a step in the apply stage; false if it belongs to something else.</summary>
    public bool TryHandleStep(ulong number, SnapshotOpResult result, MonoTime now)
    {
        if (_current is null || number != _current.Number)
        {
            return false;
        }

        HandleStep(_current, result, now);
        return true;
    }

    /// <summary>Continues with the next chunk, because the store has written the last one.</summary>
    public void HandleWritten(MonoTime now)
    {
        // An on-disk state machine stops its server when the disk is full, so a snapshot must leave a reserve.
        if (self.HasStateOnDisk && disk.FreeBytes < RestoreSpace.ReserveFor(_current!.Length))
        {
            HandleFullDisk(now);
        }
        else
        {
            ReadNextChunk(_current!);
        }
    }

    /// <summary>Ends the snapshot, which is durable now.</summary>
    public void Finish(MonoTime now)
    {
        SnapshotInProgress snapshot = _current!;
        applier.Queue.Submit(new SnapshotOp(snapshot.Number, SnapshotOpKind.Release));
        _current = null;
        _isCorrupt = false;
        Failure = null;
        _failureBackoff = _backoff;
        _restoresSaved = applier.Restores.CompletedCount;

        // The state is read concurrently with applying commands, so they may be reported as applied only later.
        applier.ReportSnapshot(snapshot.Handle with { Length = snapshot.Length }, now);
        if (snapshot.Stored.Id != MetadataSnapshotId)
        {
            events.Raise(ServerEventKind.Snapshot, new(EventAction.TakeSnapshot, EventPhase.Done),
                $"snapshot taken at index {snapshot.Through}: {snapshot.Length} bytes");
        }
    }

    /// <summary>Aborts the snapshot and backs off, because the disk is full.</summary>
    public void HandleFullDisk(MonoTime now)
    {
        LogIndex through = _current!.Through;
        _notBefore = now + (NeedsMetadataSnapshot ? DurableLog.DiskFullBackoff : _backoff);
        Abort();
        events.Raise(ServerEventKind.Snapshot, new(EventAction.TakeSnapshot, EventPhase.Failed, ReasonCode.DiskFull),
            $"no snapshot of index {through} was taken: the disk is full");
    }

    /// <summary>Records that the stored snapshot is corrupt. A new one replaces it after the next entry.</summary>
    public void MarkCorrupt() => _isCorrupt = true;

    /// <summary>Aborts the snapshot in progress.</summary>
    public void Abort()
    {
        applier.Queue.Submit(new SnapshotOp(_current!.Number, SnapshotOpKind.Release));
        if (_current.IsCaptured)
        {
            store.Abandon();
        }

        _current = null;
    }

    /// <summary>Begins a snapshot of the current state.</summary>
    public void Begin()
    {
        // The state machine is captured after all entries submitted so far. The built-in state already includes them.
        SnapshotHandle handle = self.Raft.DescribeSnapshot(applier.Submitted);
        SnapshotId id = identities.NewSnapshotId();
        _current = new SnapshotInProgress(
            identities.NextNumber(),
            handle,
            new StoredSnapshot(id, self.Cluster, handle.Last, self.Options.SnapshotChunkBytes),
            applier.CaptureManifest(handle));
        _attempted = (self.Raft.SnapshotEnd.Index, UnsavedBytes);
        applier.RecordSnapshotStarted();
        applier.Queue.Submit(new SnapshotOp(_current.Number, SnapshotOpKind.Capture, applier.Submitted));
    }

    private void HandleStep(SnapshotInProgress snapshot, SnapshotOpResult result, MonoTime now)
    {
        if (result.Error.Length > 0)
        {
            // A state machine without support for snapshots reports that on capture. After any other failure, a later attempt may
            // succeed.
            _isUnsupported = result.Kind == SnapshotOpKind.Capture && result.Length < 0;
            Failure = _isUnsupported ? null : result.Error;
            _notBefore = now + _failureBackoff;
            _failureBackoff = _failureBackoff < _failureBackoffMax ? _failureBackoff * 2 : _failureBackoffMax;
            Abort();
            ReasonCode reason = _isUnsupported ? ReasonCode.SwitchedOff : ReasonCode.None;
            events.Raise(ServerEventKind.Snapshot, new(EventAction.TakeSnapshot, EventPhase.Failed, reason),
                $"no snapshot of index {snapshot.Through} was taken: {result.Error}");
        }
        else if (result.Kind == SnapshotOpKind.Capture)
        {
            LatestCaptured = snapshot.Number;
            snapshot.AddSkips(skips.Agreed);
            Write(snapshot, result.Checksum);
        }
        else
        {
            store.Write(snapshot.Seal(result.Length));
        }
    }

    private void Write(SnapshotInProgress snapshot, RunningChecksum? checksum)
    {
        snapshot.MarkCaptured(checksum);
        store.Create(snapshot.Stored);
        ReadNextChunk(snapshot);
    }

    private void ReadNextChunk(SnapshotInProgress snapshot)
    {
        Memory<byte> buffer = snapshot.NextChunk();
        if (snapshot.Stored.Id == MetadataSnapshotId)
        {
            store.Write(snapshot.Seal(read: 0));
        }
        else
        {
            applier.Queue.Submit(new SnapshotOp(snapshot.Number, SnapshotOpKind.Read, Buffer: buffer));
        }
    }
}
