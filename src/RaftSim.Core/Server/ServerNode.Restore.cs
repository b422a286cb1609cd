using System.Runtime.InteropServices;
using RaftSim.Storage;

namespace RaftSim.Server;

// Restores the state from a stored snapshot: at the start, and after a snapshot was fetched (dissertation §5.2).
public sealed partial class ServerNode
{
    private SnapshotRestore? _restore;

    // The number of the restore that the apply stage is about to commit; 0 for none.
    private ulong _committing;
    private LogIndex _committingThrough;

    private void TakeOpened(MonoTime now)
    {
        // A snapshot must contain everything that comes before the start of the log.
        LogIndex start = _log.Recovered.LogStart.Index;
        LogIndex last = _snapshots.Current?.Last.Index ?? LogIndex.Zero;
        if (start > last)
        {
            _shutdown.Fail(RecoveredState.MissingBefore(start, last));
        }
        else if (_snapshots.Current is null)
        {
            Start(null, now);
        }
        else
        {
            Restore();
        }
    }

    private void Restore()
    {
        _restore = new SnapshotRestore(_identities.NextNumber(), _snapshots.Current!.Value);
        _apply.Submit(new SnapshotOp(_restore.Number, SnapshotOpKind.BeginRestore));
    }

    private void TakeStepOfRestore(SnapshotOpResult result, MonoTime now)
    {
        if (result.Error.Length > 0)
        {
            // The stored snapshot is intact, so another attempt would fail, too, and the state is no longer known.
            _shutdown.Fail($"the snapshot cannot be restored: {result.Error}");
        }
        else if (result.Kind == SnapshotOpKind.CommitRestore)
        {
            FinishCommit(now);
        }
        else if (_restore is { IsAtEnd: true })
        {
            EndRestore(_restore, now);
        }
        else
        {
            ReadOn(_restore!);
        }
    }

    private void ReadOn(SnapshotRestore restore)
    {
        restore.Tag = _identities.NextNumber();
        _snapshots.Read(restore.NextChunk++, restore.Tag);
    }

    private void RestoreOn(SnapshotRestore restore, ReadOnlyMemory<byte> chunk, bool isLast, MonoTime now)
    {
        restore.IsAtEnd = isLast;
        ReadOnlyMemory<byte> content = restore.Take(chunk[SnapshotFormat.ChunkHeaderBytes..]);
        if (!content.IsEmpty)
        {
            Memory<byte> bytes = MemoryMarshal.AsMemory(content);
            _apply.Submit(new SnapshotOp(restore.Number, SnapshotOpKind.Restore, Buffer: bytes));
        }
        else if (isLast)
        {
            EndRestore(restore, now);
        }
        else
        {
            ReadOn(restore);
        }
    }

    private void EndRestore(SnapshotRestore restore, MonoTime now)
    {
        if (restore.Manifest is null)
        {
            _shutdown.Fail($"snapshot of index {restore.Snapshot.Last.Index}: {restore.Problem}");
            return;
        }

        LogIndex last = restore.Snapshot.Last.Index;
        if (_self.HasConsensus && _self.Raft.Commit >= last)
        {
            // The entries have arrived faster. Once this server has applied them that far, the snapshot is as good as
            // one of its own state.
            _restore = null;
            _apply.Submit(new SnapshotOp(restore.Number, SnapshotOpKind.AbandonRestore));
            _applier.Adopt(restore.Handle, now);
            return;
        }

        _committing = restore.Number;
        _committingThrough = last;
        _apply.Submit(new SnapshotOp(restore.Number, SnapshotOpKind.CommitRestore, last));
        if (_self.HasConsensus)
        {
            Install(restore, now);
        }
    }

    // Everything submitted from here on is applied after the state machine has switched to the snapshot.
    private void Install(SnapshotRestore restore, MonoTime now)
    {
        LogIndex last = restore.Snapshot.Last.Index;
        _restore = null;
        _applier.Install(restore.Manifest!, restore.Snapshot.Last);
        _self.Raft.SnapshotInstalled(restore.Handle, now);
        _events.Raise(ServerEventKind.Snapshot, new(EventAction.FetchSnapshot, EventPhase.Done),
            $"snapshot of index {last} fetched from the leader: {restore.Length} bytes");
    }

    private void FinishCommit(MonoTime now)
    {
        _committing = 0;
        if (_self.HasConsensus)
        {
            _applier.HandleApplied(_committingThrough, [], now);
            return;
        }

        SnapshotRestore restore = _restore!;
        _restore = null;
        _applier.Recover(restore.Manifest!, _committingThrough);
        _snapshots.DropOld();
        Start(restore.Handle, now);
    }
}
