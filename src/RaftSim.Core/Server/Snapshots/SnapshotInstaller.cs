using System.Runtime.InteropServices;
using RaftSim.Storage;

namespace RaftSim.Server;

/// <summary>Restores the state from the stored snapshot: at the start, and after one was fetched (dissertation §5.2).</summary>
internal sealed class SnapshotInstaller(
    ThisServer self, Reporter events, Identities identities, Shutdown shutdown, Applier applier, IApplyStage apply,
    SnapshotStore store)
{
    private SnapshotRestore? _restore;

    // The number of the restore that the apply stage is about to commit; 0 for none.
    private ulong _committing;
    private LogIndex _committingThrough;

    public bool IsRestoring => _restore is not null;

    /// <summary>Whether the state is that of the stored snapshot, if there is one, so that the consensus can start.</summary>
    public bool IsRecovered { get; private set; }

    /// <summary>The snapshot that was restored at the start; <see langword="null"/> for none.</summary>
    public SnapshotHandle? Recovered { get; private set; }

    /// <summary>At the start: restores the stored snapshot, which must contain everything up to the start of the log.</summary>
    public void Recover(LogIndex logStart)
    {
        LogIndex last = store.Current?.Last.Index ?? LogIndex.Zero;
        if (logStart > last)
        {
            shutdown.Fail(RecoveredState.MissingBefore(logStart, last));
        }
        else if (store.Current is null)
        {
            IsRecovered = true;
        }
        else
        {
            Begin();
        }
    }

    /// <summary>Begins to restore the stored snapshot.</summary>
    public void Begin()
    {
        _restore = new SnapshotRestore(identities.NextNumber(), store.Current!.Value);
        apply.Submit(new SnapshotOp(_restore.Number, SnapshotOpKind.BeginRestore));
    }

    /// <summary>Whether the store has read a chunk for this restore, and not for another server.</summary>
    public bool HasAskedFor(ulong tag) => _restore?.Tag == tag;

    /// <summary>Passes a chunk that the store has read to the state machine.</summary>
    public void HandleChunk(ReadOnlyMemory<byte> chunk, bool isLast, MonoTime now)
    {
        SnapshotRestore restore = _restore!;
        restore.IsAtEnd = isLast;
        ReadOnlyMemory<byte> content = restore.Take(chunk[SnapshotFormat.ChunkHeaderBytes..]);
        if (restore.Manifest?.UsedVersion > self.CodeVersion)
        {
            applier.State.Use(restore.Manifest.UsedVersion);
            shutdown.Fail(applier.Outdated!);
        }
        else if (!content.IsEmpty)
        {
            Memory<byte> bytes = MemoryMarshal.AsMemory(content);
            apply.Submit(new SnapshotOp(restore.Number, SnapshotOpKind.Restore, Buffer: bytes));
        }
        else if (isLast)
        {
            End(restore, now);
        }
        else
        {
            ReadOn(restore);
        }
    }

    /// <summary>Handles the end of a step in the apply stage; false if it belongs to something else.</summary>
    public bool TryHandleStep(ulong number, SnapshotOpResult result, MonoTime now)
    {
        if (number != _committing && number != _restore?.Number)
        {
            return false;
        }

        HandleStep(result, now);
        return true;
    }

    private void HandleStep(SnapshotOpResult result, MonoTime now)
    {
        if (result.Error.Length > 0)
        {
            // The stored snapshot is intact, so another attempt would fail, too, and the state is no longer known.
            shutdown.Fail($"the snapshot cannot be restored: {result.Error}");
        }
        else if (result.Kind == SnapshotOpKind.CommitRestore)
        {
            applier.NoteWakeAt(_committingThrough, result.WakeAt);
            FinishCommit(now);
        }
        else if (_restore is { IsAtEnd: true })
        {
            End(_restore, now);
        }
        else
        {
            ReadOn(_restore!);
        }
    }

    private void ReadOn(SnapshotRestore restore)
    {
        restore.Tag = identities.NextNumber();
        store.Read(restore.NextChunk++, restore.Tag);
    }

    private void End(SnapshotRestore restore, MonoTime now)
    {
        if (restore.Manifest is null)
        {
            shutdown.Fail($"snapshot of index {restore.Snapshot.Last.Index}: {restore.Problem}");
            return;
        }

        LogIndex last = restore.Snapshot.Last.Index;
        if (self.HasConsensus && self.Raft.Commit >= last)
        {
            // The entries have arrived faster. Once this server has applied them that far, the snapshot is as good as
            // one of its own state.
            _restore = null;
            apply.Submit(new SnapshotOp(restore.Number, SnapshotOpKind.AbandonRestore));
            applier.Adopt(restore.Handle, now);
            return;
        }

        _committing = restore.Number;
        _committingThrough = last;
        apply.Submit(new SnapshotOp(restore.Number, SnapshotOpKind.CommitRestore, last) { Checksum = restore.Manifest.Checksum });
        if (self.HasConsensus)
        {
            Install(restore, now);
        }
    }

    // Everything submitted from here on is applied after the state machine has switched to the snapshot.
    private void Install(SnapshotRestore restore, MonoTime now)
    {
        LogIndex last = restore.Snapshot.Last.Index;
        _restore = null;
        applier.Install(restore.Manifest!, restore.Snapshot.Last);
        self.Raft.SnapshotInstalled(restore.Handle, now);
        events.Raise(ServerEventKind.Snapshot, new(EventAction.FetchSnapshot, EventPhase.Done),
            $"snapshot of index {last} fetched from the leader: {restore.Length} bytes");
    }

    private void FinishCommit(MonoTime now)
    {
        _committing = 0;
        if (self.HasConsensus)
        {
            applier.HandleApplied(_committingThrough, [], now);
            return;
        }

        SnapshotRestore restore = _restore!;
        _restore = null;
        applier.Recover(restore.Manifest!, _committingThrough);
        store.DropOld();
        (IsRecovered, Recovered) = (true, restore.Handle);
    }
}
