using RaftSim.Storage;

namespace RaftSim.Server;

/// <summary>
/// Takes snapshots of the local state for log compaction (dissertation §5.1). The state is captured between two commands, then
/// read and written chunk by chunk while the server continues its work.
/// </summary>
internal sealed class SnapshotTaker(
    ThisServer self, Reporter events, Identities identities, Applier applier, IApplyStage apply, SnapshotStore store,
    SnapshotSchedule schedule)
{
    // The backoff after a failed attempt, so that a full disk is not retried on every command.
    private static readonly Duration _retry = Duration.Seconds(10);

    private SnapshotTaking? _taking;
    private bool _takesNone;
    private bool _isDamaged;
    private int _restoresSaved;
    private MonoTime _notBefore;

    // The log bytes that attempts since this snapshot were to cover. They still count if those attempts failed.
    private (LogIndex Snapshot, long Bytes) _attempted;

    public bool IsTaking => _taking is not null;

    /// <summary>The latest stub that was begun.</summary>
    public SnapshotId Stub { get; private set; }

    /// <summary>Whether the log begins after the stored snapshot, because the on-disk state was ahead of both.</summary>
    public bool IsStubOwed => self.HasStateOnDisk && self.Raft.LogStart.Index > (store.Current?.Last.Index ?? LogIndex.Zero);

    // After an operator's restore, the log contains the whole state once more.
    private bool IsWanted => _isDamaged || applier.Restores.Completed != _restoresSaved;

    private long UnsavedBytes =>
        applier.BytesSinceSnapshot + (_attempted.Snapshot == self.Raft.SnapshotEnd.Index ? _attempted.Bytes : 0);

    /// <summary>Begins a snapshot if enough has been committed since the last one.</summary>
    public void BeginIfDue(MonoTime now)
    {
        LogIndex last = self.Raft.SnapshotEnd.Index;
        if (!IsFree(now) || applier.Submitted <= last)
        {
            return;
        }

        if (IsWanted || schedule.IsDue(applier.Submitted - last, UnsavedBytes, now))
        {
            Begin();
        }
    }

    /// <summary>Whether a snapshot can be begun.</summary>
    public bool IsFree(MonoTime now) => IsIdle(now) && !_takesNone && !applier.Gate.IsHolding && applier.Restores.Current is null;

    /// <summary>Whether a stub can be begun. It does not involve the state machine.</summary>
    public bool IsIdle(MonoTime now) => _taking is null && !applier.IsAdopting && now >= _notBefore;

    /// <summary>Begins a snapshot that has only the manifest of a durable checkpoint.</summary>
    public void BeginStub(StateCheckpoint checkpoint)
    {
        Stub = identities.NewSnapshotId();
        StoredSnapshot stored = new(Stub, self.Cluster, checkpoint.Last, self.Options.SnapshotChunkBytes);
        _taking = new(identities.NextNumber(), checkpoint.Handle, stored, checkpoint.Manifest with { IsStub = true });
        Write(_taking, checksum: null);
    }

    /// <summary>Handles the completion of a step in the apply stage; false if it belongs to something else.</summary>
    public bool TryHandleStep(ulong number, SnapshotOpResult result, MonoTime now)
    {
        if (_taking is null || number != _taking.Number)
        {
            return false;
        }

        HandleStep(_taking, result, now);
        return true;
    }

    /// <summary>Continues with the next chunk, because the store has written the last one.</summary>
    public void HandleWritten(MonoTime now)
    {
        // An on-disk state machine stops its server when the disk is full, so a snapshot must leave a reserve.
        if (self.HasStateOnDisk && self.FreeBytes() < RestoreSpace.ReserveFor(_taking!.Length))
        {
            HandleFullDisk(now);
        }
        else
        {
            ReadOn(_taking!);
        }
    }

    /// <summary>Ends the snapshot, which is durable now.</summary>
    public void Finish(MonoTime now)
    {
        SnapshotTaking taking = _taking!;
        apply.Submit(new SnapshotOp(taking.Number, SnapshotOpKind.Release));
        _taking = null;
        (_isDamaged, _restoresSaved) = (false, applier.Restores.Completed);

        // The state is read concurrently with applying commands, so they may be reported as applied only later.
        applier.Adopt(taking.Handle with { Length = taking.Length }, now);
        if (taking.Stored.Id != Stub)
        {
            events.Raise(ServerEventKind.Snapshot, new(EventAction.TakeSnapshot, EventPhase.Done),
                $"snapshot taken at index {taking.Through}: {taking.Length} bytes");
        }
    }

    /// <summary>Aborts the snapshot and backs off, because the disk is full.</summary>
    public void HandleFullDisk(MonoTime now)
    {
        LogIndex through = _taking!.Through;
        _notBefore = now + (IsStubOwed ? DurableLog.SpaceRetry : _retry);
        Abandon();
        events.Raise(ServerEventKind.Snapshot, new(EventAction.TakeSnapshot, EventPhase.Failed, ReasonCode.DiskFull),
            $"no snapshot of index {through} was taken: the disk is full");
    }

    /// <summary>Records that the stored snapshot is corrupt. A new one replaces it after the next entry.</summary>
    public void NoteDamage() => _isDamaged = true;

    /// <summary>Aborts the snapshot in progress.</summary>
    public void Abandon()
    {
        apply.Submit(new SnapshotOp(_taking!.Number, SnapshotOpKind.Release));
        if (_taking.IsCaptured)
        {
            store.Abandon();
        }

        _taking = null;
    }

    /// <summary>Begins a snapshot of the current state.</summary>
    public void Begin()
    {
        // The state machine is captured after all entries submitted so far. The built-in state already includes them.
        SnapshotHandle handle = self.Raft.DescribeSnapshot(applier.Submitted);
        SnapshotId id = identities.NewSnapshotId();
        _taking = new SnapshotTaking(
            identities.NextNumber(),
            handle,
            new StoredSnapshot(id, self.Cluster, handle.Last, self.Options.SnapshotChunkBytes),
            applier.CaptureManifest(handle));
        _attempted = (self.Raft.SnapshotEnd.Index, UnsavedBytes);
        applier.NoteSnapshotBegun();
        apply.Submit(new SnapshotOp(_taking.Number, SnapshotOpKind.Capture, applier.Submitted));
    }

    private void HandleStep(SnapshotTaking taking, SnapshotOpResult result, MonoTime now)
    {
        if (result.Error.Length > 0)
        {
            // A state machine without support for snapshots reports that on capture. After any other failure, a later attempt may
            // succeed.
            _takesNone = result.Kind == SnapshotOpKind.Capture && result.Length < 0;
            _notBefore = now + _retry;
            Abandon();
            events.Raise(ServerEventKind.Snapshot, new(EventAction.TakeSnapshot, EventPhase.Failed),
                $"no snapshot of index {taking.Through} was taken: {result.Error}");
        }
        else if (result.Kind == SnapshotOpKind.Capture)
        {
            Write(taking, result.Checksum);
        }
        else
        {
            store.Write(taking.Seal(result.Length));
        }
    }

    private void Write(SnapshotTaking taking, RunningChecksum? checksum)
    {
        taking.NoteCaptured(checksum);
        store.Create(taking.Stored);
        ReadOn(taking);
    }

    private void ReadOn(SnapshotTaking taking)
    {
        Memory<byte> room = taking.NextChunk();
        if (taking.Stored.Id == Stub)
        {
            store.Write(taking.Seal(read: 0));
        }
        else
        {
            apply.Submit(new SnapshotOp(taking.Number, SnapshotOpKind.Read, Buffer: room));
        }
    }
}
