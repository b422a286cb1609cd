namespace RaftSim.Server;

// Safety argument (each hazard, then what prevents it):
// 1. A command is lost or applied twice. The on-disk state changes only atomically with the checkpoint of its last entry, even in
//    a restore, and startup resumes from that entry. Sessions, cluster time and checksum are in the same checkpoint.
// 2. The state includes an entry that is later overwritten. Entries are applied only once they are committed and in the local
//    log. Release 0.2.0 did not wait for the latter: its log restarts after the checkpoint, as after a fetched snapshot.
// 3. Startup finds a half-finished operator restore. No checkpoint is taken between its first and last step.
// 4. The state left by a failed call is persisted. Any such failure stops the apply stage and discards its queue.
//
// If the checkpoint is ahead of the log at startup, the server first writes a metadata-only snapshot. Until then it stores no
// entry and no vote, so a full disk blocks it. It retries about once a second.

/// <summary>Schedules checkpoints of an on-disk state machine and tracks the latest durable one.</summary>
internal sealed class Checkpoints(
    ServerOptions options, bool hasStateOnDisk, IdGenerator identities, Shutdown shutdown, Applier applier)
{
    // Bounds the size of the state machine's transaction and the replay after a restart.
    private const long BytesMax = 8 << 20;

    // Sessions and keys can make a checkpoint large. Each multiple of this size delays the next one by another period.
    private const int SizeStep = 256 << 10;

    private static readonly Duration _period = Duration.Seconds(1);

    // Checkpoints that are not known to be durable, the oldest first.
    private readonly Queue<CheckpointInfo> _pending = new();
    private readonly List<ulong> _inFlight = [];
    private (LogIndex Index, long Bytes) _latest;
    private MonoTime _dueAt = MonoTime.Never;
    private int _checkpointBytes;
    private bool _hasPersistedForStop;

    /// <summary>The latest checkpoint that is known to be durable; <see langword="null"/> for none.</summary>
    public CheckpointInfo? Durable { get; private set; }

    /// <summary>Whether the current state can be persisted. Always true for an in-memory state.</summary>
    public bool CanPersist => !hasStateOnDisk || applier.Restores.Current is null;

    public MonoTime NextDeadline { get; private set; } = MonoTime.Never;

    /// <summary>At startup: resumes from the checkpoint that the state machine has returned.</summary>
    public void Recover(StateCheckpoint checkpoint)
    {
        Durable = new(checkpoint, 0);
        _latest = (checkpoint.Last.Index, 0);
    }

    /// <summary>Persists the state if a checkpoint is due, or polls whether earlier ones have become durable.</summary>
    public void RunDueWork(MonoTime now)
    {
        NextDeadline = MonoTime.Never;
        bool hasChanged = applier.Submitted > _latest.Index && CanPersist && !applier.Queue.IsBlocked;
        if (shutdown.IsStopping && !_hasPersistedForStop)
        {
            if (hasChanged)
            {
                Persist();
            }

            _hasPersistedForStop = true;
            shutdown.IsPersisting = _inFlight.Count > 0;
        }

        if (_inFlight.Count > 0 || (!hasChanged && _pending.Count == 0))
        {
            return;
        }

        int periods = 1 + (_checkpointBytes / SizeStep);
        _dueAt = MonoTime.Min(_dueAt, now + (_period * periods));
        if (hasChanged && (now >= _dueAt || IsOverThreshold()))
        {
            Persist();
        }
        else if (now >= _dueAt)
        {
            Submit(null);
        }
        else
        {
            NextDeadline = _dueAt;
        }
    }

    /// <summary>Persists the on-disk state after all submitted entries. <see cref="CanPersist"/> must hold.</summary>
    public void Persist()
    {
        if (applier.DescribeCheckpoint() is { } checkpoint)
        {
            _latest = (applier.Submitted, applier.BytesCommitted);
            _pending.Enqueue(new(checkpoint, applier.BytesCommitted));
            Submit(checkpoint);
        }
    }

    /// <summary>Handles the completion of a step in the apply stage; false if it belongs to something else.</summary>
    public bool TryHandleStep(ulong number, SnapshotOpResult result)
    {
        if (!_inFlight.Remove(number))
        {
            return false;
        }

        shutdown.IsPersisting &= _inFlight.Count > 0;
        if (result.Length > 0)
        {
            _checkpointBytes = result.Length;
        }

        while (_pending.TryPeek(out CheckpointInfo? oldest) && oldest.Checkpoint.LastClientIndex <= result.DurableIndex)
        {
            Durable = _pending.Dequeue();
        }

        return true;
    }

    // Requires at least a checkpoint's size in new log bytes, which caps the write amplification at 2.
    private bool IsOverThreshold()
    {
        long bytes = applier.BytesCommitted - _latest.Bytes;
        return bytes >= _checkpointBytes
            && (bytes >= Math.Min(BytesMax, options.SnapshotBytes)
                || applier.Submitted - _latest.Index >= options.SnapshotEntries);
    }

    private void Submit(StateCheckpoint? checkpoint)
    {
        _dueAt = MonoTime.Never;
        _inFlight.Add(identities.NextNumber());
        applier.Queue.Submit(
            new SnapshotOp(_inFlight[^1], SnapshotOpKind.Persist, applier.Submitted) { Checkpoint = checkpoint });
    }

    /// <summary>A checkpoint, and <see cref="Applier.BytesCommitted"/> at its index.</summary>
    internal sealed record CheckpointInfo(StateCheckpoint Checkpoint, long Bytes)
    {
        public LogIndex Index => Checkpoint.Last.Index;
    }
}
