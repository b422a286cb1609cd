using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.Server;

// Safety argument (each hazard, then what prevents it):
// 1. The snapshot or the log is replaced while it is read. The rebuild waits for a snapshot that is being written, and none is
//    fetched or captured until it ends.
// 2. An entry is replayed with another time, index or session than it had. The entries pass through a ReplicatedState of their
//    own, which starts from the same snapshot.
// 3. A result or an event is published twice. The executor drops those of the replay.

/// <summary>
/// Undoes a failed command as a restart would: restores the stored snapshot, and applies the log up to that command again. Both
/// are read from the disk, piece by piece.
/// </summary>
internal sealed class StateRebuilder(
    ThisServer self, SkipState skips, IdGenerator identities, Shutdown shutdown, ApplyQueue queue, SnapshotStore store,
    SnapshotTaker taker)
{
    private const int ReplayBatchMax = 1_000;

    // The next entries are read while the state machine replays some.
    private const int PendingReplaysMax = 3;

    private readonly WireDecoder _decoder = new();
    private ApplyFailure? _failure;
    private Phase _phase;
    private int _pendingReplays;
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

    /// <summary>Begins to rebuild the state before a failed command.</summary>
    public void Begin(ApplyFailure failure)
    {
        _failure = failure;
        _phase = Phase.Waiting;
    }

    /// <summary>Takes the next steps, as far as the disk and the state machine allow.</summary>
    public void Advance()
    {
        if (_phase == Phase.Waiting && !taker.IsWriting)
        {
            BeginRestore();
        }

        bool hasEntries = true;
        while (_phase == Phase.Replaying && _pendingReplays < PendingReplaysMax && hasEntries)
        {
            hasEntries = TryReplay();
        }
    }

    /// <summary>Whether the store has read a chunk for this rebuild.</summary>
    public bool OwnsRead(ulong tag) => _restore?.OwnsRead(tag) == true;

    /// <summary>Passes a chunk that the store has read to the state machine.</summary>
    public void HandleChunk(ReadOnlyMemory<byte> chunk, bool isLast)
    {
        _restore!.Write(_restore.Consume(chunk, isLast));
        CommitIfLoaded(_restore);
    }

    /// <summary>Handles the completion of a step in the apply stage; false if it belongs to something else.</summary>
    public bool TryHandleStep(ulong number, SnapshotOpResult result)
    {
        if (_restore is not { } restore || number != restore.Number)
        {
            return false;
        }

        if (result.Error.Length > 0)
        {
            Fail(result.Error);
        }
        else if (result.Kind == SnapshotOpKind.CommitRestore)
        {
            _restore = null;
            _phase = Phase.Replaying;
        }
        else
        {
            restore.RecordStep();
            CommitIfLoaded(restore);
        }

        return true;
    }

    /// <summary>Handles the end of a <see cref="ReplayJob"/>.</summary>
    public void HandleReplayed(string error)
    {
        _pendingReplays--;
        if (error.Length > 0)
        {
            Fail(error);
        }
        else if (_phase == Phase.Ending && _pendingReplays == 0)
        {
            _phase = Phase.Idle;
            queue.EndRebuild();
        }
    }

    private void BeginRestore()
    {
        // The release of the server's own snapshot may be held behind the failed command, but must precede a restore.
        if (taker.LatestCaptured is ulong captured)
        {
            queue.Submit(new SnapshotOp(captured, SnapshotOpKind.Release) { Reason = RestoreReason.Undo });
        }

        _replicated = new();
        _replayed = LogIndex.Zero;
        if (store.Current is null)
        {
            _phase = Phase.Replaying;
            Submit(new(default, RestoresInitialState: true, IsLast: false));
        }
        else
        {
            _phase = Phase.Restoring;
            _restore = new(store, identities, queue, RestoreReason.Undo);
            _restore.Begin();
        }
    }

    private void CommitIfLoaded(SnapshotLoad restore)
    {
        if (restore.IsLoaded)
        {
            _replicated.Cluster.Restore(restore.Content.Manifest ?? throw new InvariantException(restore.Content.ManifestError));
            _replayed = restore.Last.Index;
            restore.Commit(self.Disk);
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

        Submit(new(Skip.Tag(batch.ToArray(), skips.Agreed), RestoresInitialState: false, IsLast: _phase == Phase.Ending));
        return true;
    }

    private void DropRestoreBefore(Term term, List<AppliedEntry> batch)
    {
        if (_replicated.TryDropRestoreBefore(term))
        {
            batch.Add(new AppliedEntry(_replayed, term, default, default, default) { Restore = new(RestoreVerb.Abandon) });
        }
    }

    private void Submit(ReplayJob job)
    {
        _pendingReplays++;
        queue.Submit(job);
    }

    private void Fail(string error) => shutdown.Fail(
        $"{_failure!.Problem}; the state before that command cannot be rebuilt: {error}. A restore must replace the whole "
        + "state, and Apply must be deterministic. Start the server again");
}
