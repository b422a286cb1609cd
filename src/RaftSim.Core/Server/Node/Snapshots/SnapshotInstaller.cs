using RaftSim.Storage;

namespace RaftSim.Server;

/// <summary>
/// Restores the state from the stored snapshot: after a fetch, and at startup unless the on-disk state is at least as recent
/// (dissertation §5.2).
/// </summary>
internal sealed class SnapshotInstaller(
    ThisServer self, Reporter events, IdGenerator identities, Shutdown shutdown, Applier applier, SnapshotStore store,
    Checkpoints checkpoints)
{
    private const string Remedy = $"put the state back. If it is lost, {DataRemedies.ForUnusableData}";

    private SnapshotLoad? _restore;

    // The number of the step that opens the on-disk state, the start of the log, and the state's last index.
    private ulong _openOpId;
    private LogIndex _logStart;
    private LogIndex _onDiskIndex;

    // The number of the restore that the apply stage is about to commit; 0 for none.
    private ulong _commitOpId;
    private LogIndex _committingThrough;

    public bool IsRestoring => _restore is not null;

    /// <summary>Whether the state has been recovered, so that the consensus engine can start.</summary>
    public bool IsRecovered { get; private set; }

    /// <summary>The snapshot that was restored at startup; <see langword="null"/> for none.</summary>
    public SnapshotHandle? Recovered { get; private set; }

    /// <summary>The cluster of that snapshot.</summary>
    public ClusterId RecoveredCluster { get; private set; }

    /// <summary>At startup: recovers a state that contains everything up to the start of the log.</summary>
    public void Recover(LogIndex logStart)
    {
        _logStart = logStart;
        if (self.HasStateOnDisk)
        {
            _openOpId = identities.NextNumber();
            applier.Queue.Submit(new SnapshotOp(_openOpId, SnapshotOpKind.Open));
        }
        else
        {
            RecoverFromStore();
        }
    }

    /// <summary>Begins to restore the stored snapshot.</summary>
    public void Begin()
    {
        _restore = new(store, identities, applier.Queue, self.HasConsensus ? RestoreReason.Leader : RestoreReason.Start);
        _restore.Begin();
    }

    /// <summary>Whether the store has read a chunk for this restore, and not for another server.</summary>
    public bool OwnsRead(ulong tag) => _restore?.OwnsRead(tag) == true;

    /// <summary>Passes a chunk that the store has read to the state machine.</summary>
    public void HandleChunk(ReadOnlyMemory<byte> chunk, bool isLast, MonoTime now)
    {
        SnapshotLoad restore = _restore!;
        ReadOnlyMemory<byte> content = restore.Consume(chunk, isLast);
        if (restore.Content.Manifest is { IsMetadataOnly: true })
        {
            FailMissingState(restore.Last.Index);
        }
        else if (restore.Content.Manifest?.UsedVersion > self.CodeVersion)
        {
            applier.State.RaiseUsedVersion(restore.Content.Manifest.UsedVersion);
            shutdown.Fail(applier.FatalError!);
        }
        else
        {
            restore.Write(content);
            EndIfLoaded(restore, now);
        }
    }

    /// <summary>Handles the completion of a step in the apply stage; false if it belongs to something else.</summary>
    public bool TryHandleStep(ulong number, SnapshotOpResult result, MonoTime now)
    {
        if (number == _openOpId)
        {
            HandleOpened(result);
        }
        else if (number == _commitOpId || number == _restore?.Number)
        {
            HandleStep(result, now);
        }
        else
        {
            return false;
        }

        return true;
    }

    // The newer of the on-disk state and the stored snapshot wins.
    private void HandleOpened(SnapshotOpResult result)
    {
        StateCheckpoint? checkpoint = result.Checkpoint;
        _onDiskIndex = checkpoint?.Last.Index ?? LogIndex.Zero;
        if (result.Error.Length > 0)
        {
            shutdown.Fail($"the state on disk cannot be opened: {result.Error.TrimEnd('.')}. Fix the cause, or {Remedy}");
        }
        else if (checkpoint is not null && checkpoint.Disk != self.Disk)
        {
            shutdown.Fail($"the state on disk belongs to another data directory, disk {checkpoint.Disk}, but the log to disk "
                + $"{self.Disk}: put back the two that belong together. If one is lost, move this state away, and "
                + DataRemedies.ForUnusableData);
        }
        else if (checkpoint is null || _onDiskIndex < store.Current?.Last.Index || _onDiskIndex < _logStart)
        {
            RecoverFromStore();
        }
        else
        {
            applier.Recover(checkpoint.Manifest, _onDiskIndex);
            applier.RecordWakeAt(_onDiskIndex, result.WakeAt);
            checkpoints.Recover(checkpoint);
            IsRecovered = applier.FatalError is null;
            Recovered = checkpoint.Handle;
            RecoveredCluster = checkpoint.Cluster;
            if (applier.FatalError is { } error)
            {
                shutdown.Fail(error);
            }
        }
    }

    private void RecoverFromStore()
    {
        LogIndex last = store.Current?.Last.Index ?? LogIndex.Zero;
        if (_logStart > last && self.HasStateOnDisk)
        {
            FailMissingState(_logStart);
        }
        else if (_logStart > last)
        {
            shutdown.Fail(RecoveredState.LogGapMessage(_logStart, last), isCorruption: true);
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

    private void FailMissingState(LogIndex needed)
    {
        string found = _onDiskIndex == LogIndex.Zero ? "it is missing" : $"it ends at index {_onDiskIndex}";
        shutdown.Fail(self.HasStateOnDisk
            ? $"the state on disk must reach index {needed}, but {found}: {Remedy}"
            : $"the state up to index {needed} is on disk, but this server has no {nameof(IDiskStateMachine)}: start it with its "
                + $"state machine. To do without that state, {DataRemedies.ForUnusableData}");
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
            applier.RecordWakeAt(_committingThrough, result.WakeAt);
            FinishCommit(now);
        }
        else
        {
            _restore!.RecordStep();
            EndIfLoaded(_restore, now);
        }
    }

    private void EndIfLoaded(SnapshotLoad restore, MonoTime now)
    {
        if (!restore.IsLoaded)
        {
            return;
        }

        if (restore.Content.Manifest is null)
        {
            shutdown.Fail($"snapshot of index {restore.Last.Index}: {restore.Content.ManifestError}");
            return;
        }

        LogIndex last = restore.Last.Index;
        if (self.HasConsensus && self.Raft.Commit >= last)
        {
            // Log replication overtook the fetch. Once those entries are applied, the snapshot is equivalent to a local one.
            _restore = null;
            restore.Abandon();
            applier.ReportSnapshot(restore.Content.Handle, now);
            return;
        }

        _commitOpId = restore.Number;
        _committingThrough = last;
        restore.Commit(self.Disk);
        if (self.HasConsensus)
        {
            Install(restore, now);
        }
    }

    private void Install(SnapshotLoad restore, MonoTime now)
    {
        LogIndex last = restore.Last.Index;
        _restore = null;
        applier.Install(restore.Content.Manifest!, restore.Last);
        self.Raft.SnapshotInstalled(restore.Content.Handle, now);
        events.Raise(ServerEventKind.Snapshot, new(EventAction.FetchSnapshot, EventPhase.Done),
            $"snapshot of index {last} fetched from the leader: {restore.Content.Length} bytes");
    }

    private void FinishCommit(MonoTime now)
    {
        _commitOpId = 0;
        if (self.HasConsensus)
        {
            applier.HandleApplied(_committingThrough, [], now);
            return;
        }

        SnapshotLoad restore = _restore!;
        _restore = null;
        applier.Recover(restore.Content.Manifest!, _committingThrough);
        store.DropOld();
        IsRecovered = true;
        Recovered = restore.Content.Handle;
        RecoveredCluster = restore.Content.Snapshot.Cluster;
    }
}
