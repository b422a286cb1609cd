using System.Runtime.InteropServices;
using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.Server;

// Safety argument (each hazard, then what prevents it):
// 1. The snapshot or the log is replaced while it is read. The rebuild waits for a snapshot that is being written, and none is
//    fetched or captured until it ends.
// 2. An entry is replayed with another time, index or session than it had. The entries pass through a ReplicatedState of their
//    own, which starts from the same snapshot.
// 3. A result or an event is published twice. The apply stage drops those of the replay.

/// <summary>
/// Undoes a failed command as a restart would: restores the stored snapshot, and applies the log up to that command again. Both
/// are read from the disk, piece by piece.
/// </summary>
internal sealed class StateRebuilder(
    ThisServer self, IdGenerator identities, Shutdown shutdown, SkipGate gate, SnapshotStore store, SnapshotTaker taker)
{
    private const int ReplayBatchMax = 1_000;

    // The next pieces are read while the state machine works on one.
    private const int PendingStepsMax = 3;

    private readonly WireDecoder _decoder = new();
    private ApplyFailure? _failure;
    private Phase _phase;
    private ulong _number;
    private int _pendingSteps;
    private SnapshotLoad? _restore;
    private ReplicatedState _replicated = new();
    private LogIndex _replayed;

    private enum Phase : byte
    {
        Idle,
        Waiting,
        Restoring,
        Replaying,
        Ending,
    }

    public bool IsRebuilding => _phase != Phase.Idle;

    /// <summary>Begins to rebuild the state before a command. The gate must be suspended.</summary>
    public void Begin(ApplyFailure failure)
    {
        _failure = failure;
        _phase = Phase.Waiting;
        _number = identities.NextNumber();
        Submit(new(_number, SnapshotOpKind.TakeHeld));
    }

    /// <summary>Takes the next steps, as far as the disk and the state machine allow.</summary>
    public void Advance()
    {
        if (_phase == Phase.Waiting && _pendingSteps == 0 && !taker.IsWriting)
        {
            BeginRestore();
        }

        if (_phase == Phase.Restoring && _pendingSteps < PendingStepsMax && _restore is { ReadTag: null } restore)
        {
            restore.ReadTag = identities.NextNumber();
            store.Read(restore.NextChunk++, restore.ReadTag.Value);
        }

        bool hasEntries = true;
        while (_phase == Phase.Replaying && _pendingSteps < PendingStepsMax && hasEntries)
        {
            hasEntries = TryReplay();
        }
    }

    /// <summary>Whether the store has read a chunk for this rebuild.</summary>
    public bool OwnsRead(ulong tag) => _restore?.ReadTag == tag;

    /// <summary>Passes a chunk that the store has read to the state machine.</summary>
    public void HandleChunk(ReadOnlyMemory<byte> chunk, bool isLast)
    {
        SnapshotLoad restore = _restore!;
        restore.ReadTag = null;
        if (restore.Consume(chunk[SnapshotFormat.ChunkHeaderBytes..]) is { IsEmpty: false } content)
        {
            Submit(new(_number, SnapshotOpKind.Restore, Buffer: MemoryMarshal.AsMemory(content)));
        }

        if (isLast)
        {
            SnapshotManifest manifest = restore.Manifest ?? throw new InvariantException(restore.ManifestError);
            StoredSnapshot snapshot = restore.Snapshot;
            _restore = null;
            _replicated.Cluster.Restore(manifest);
            _replayed = snapshot.Last.Index;
            _phase = Phase.Replaying;
            Submit(new(_number, SnapshotOpKind.CommitRestore, _replayed)
            {
                Checkpoint = new(self.Disk, snapshot.Cluster, snapshot.Last, manifest), Reason = RestoreReason.Undo,
            });
        }
    }

    /// <summary>Handles the completion of a step in the apply stage; false if it belongs to something else.</summary>
    public bool TryHandleStep(ulong number, SnapshotOpResult result)
    {
        if (!IsRebuilding || number != _number)
        {
            return false;
        }

        _pendingSteps--;
        if (result.Error.Length > 0)
        {
            shutdown.Fail($"{_failure!.Problem}; the state before that command cannot be rebuilt: {result.Error}. A restore "
                + "must replace the whole state, and Apply must be deterministic. Start the server again");
        }
        else if (result.Held is { } held)
        {
            gate.PutBack(held);
        }
        else if (result.Kind == SnapshotOpKind.EndReplay)
        {
            _phase = Phase.Idle;
            gate.Resume();
        }

        return true;
    }

    private void BeginRestore()
    {
        // The release of the server's own snapshot may be queued behind the failed command, but must precede a restore.
        if (taker.LatestCaptured is ulong captured)
        {
            gate.Stage.Submit(new SnapshotOp(captured, SnapshotOpKind.Release));
        }

        _replicated = new();
        _replayed = LogIndex.Zero;
        if (store.Current is { } snapshot)
        {
            _phase = Phase.Restoring;
            _restore = new(_number, snapshot);
            Submit(new(_number, SnapshotOpKind.BeginRestore));
        }
        else
        {
            _phase = Phase.Replaying;
            Submit(new(_number, SnapshotOpKind.RestoreInitial) { Reason = RestoreReason.Undo });
        }
    }

    // Returns false while the next entries are being read from the disk.
    private bool TryReplay()
    {
        LogIndex last = _failure!.Skip.Index.Previous;
        ReadOnlySpan<LogEntry> entries = _replayed < last
            ? self.Raft.ReadCommitted(_replayed.Next, LogIndex.Min(last, _replayed + ReplayBatchMax)).Span
            : [];
        if (entries.IsEmpty && _replayed < last)
        {
            return false;
        }

        List<AppliedEntry> batch = new(entries.Length);
        foreach (ref readonly LogEntry entry in entries)
        {
            DropRestoreBefore(entry.Term, batch);
            if (entry.Kind == EntryKind.Command
                && (_replicated.Apply(_decoder.DecodeCommand(entry.Payload), entry.Index, entry.Term, out AppliedEntry applied)
                    == CommandEffect.ForStateMachine || applied.RestartsChecksum))
            {
                batch.Add(applied);
            }

            _replayed = entry.Index;
        }

        if (_replayed == last)
        {
            DropRestoreBefore(_failure.Term, batch);
            _phase = Phase.Ending;
        }

        Submit(new(_number, SnapshotOpKind.Replay) { Entries = gate.WithSkips(batch.ToArray()) });
        if (_phase == Phase.Ending)
        {
            Submit(new(_number, SnapshotOpKind.EndReplay));
        }

        return true;
    }

    private void DropRestoreBefore(Term term, List<AppliedEntry> batch)
    {
        if (_replicated.TryDropRestoreBefore(term))
        {
            batch.Add(new AppliedEntry(_replayed, term, default, default, default) { Restore = new(RestoreVerb.Abandon) });
        }
    }

    private void Submit(in SnapshotOp op)
    {
        _pendingSteps++;
        gate.Stage.Submit(op);
    }
}
