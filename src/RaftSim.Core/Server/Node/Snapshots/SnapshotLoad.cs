using System.Runtime.InteropServices;
using RaftSim.Storage;

namespace RaftSim.Server;

/// <summary>Reads the stored snapshot chunk by chunk, and passes its content to the state machine.</summary>
internal sealed class SnapshotLoad(SnapshotStore store, IdGenerator identities, ApplyQueue queue, RestoreReason reason)
{
    // The next chunks are read while the state machine loads one.
    private const int PendingStepsMax = 3;

    private ulong _nextChunk;
    private ulong? _readTag;
    private int _pendingSteps;
    private bool _isAtEnd;

    /// <summary>Identifies its steps in the apply stage.</summary>
    public ulong Number { get; } = identities.NextNumber();

    public SnapshotContent Content { get; } = new(store.Current!.Value);

    /// <summary>The last entry of the snapshot.</summary>
    public LogPosition Last => Content.Snapshot.Last;

    /// <summary>Whether the state machine has all of the content, so that it can be committed or abandoned.</summary>
    public bool IsLoaded => _isAtEnd && _pendingSteps == 0;

    public void Begin() => Submit(Step(SnapshotOpKind.BeginRestore));

    /// <summary>Whether the store has read a chunk for this load, and not for another server.</summary>
    public bool OwnsRead(ulong tag) => _readTag == tag;

    /// <summary>Consumes the manifest's bytes from a chunk that the store has read, and returns the rest.</summary>
    public ReadOnlyMemory<byte> Consume(ReadOnlyMemory<byte> chunk, bool isLast)
    {
        _readTag = null;
        _isAtEnd = isLast;
        return Content.Consume(chunk[SnapshotFormat.ChunkHeaderBytes..]);
    }

    /// <summary>Passes that rest to the state machine.</summary>
    public void Write(ReadOnlyMemory<byte> content)
    {
        if (!content.IsEmpty)
        {
            Submit(Step(SnapshotOpKind.Restore) with { Buffer = MemoryMarshal.AsMemory(content) });
        }

        ReadIfNeeded();
    }

    /// <summary>Records that the state machine has finished a step of <see cref="Begin"/> or <see cref="Write"/>.</summary>
    public void RecordStep()
    {
        _pendingSteps--;
        ReadIfNeeded();
    }

    /// <summary>Replaces the state. Everything that is submitted from here on finds the new one.</summary>
    public void Commit(DiskId disk) => queue.Submit(Step(SnapshotOpKind.CommitRestore) with
    {
        Through = Last.Index, Checkpoint = new(disk, Content.Snapshot.Cluster, Last, Content.Manifest!),
    });

    public void Abandon() => queue.Submit(Step(SnapshotOpKind.AbandonRestore));

    private SnapshotOp Step(SnapshotOpKind kind) => new(Number, kind) { Reason = reason };

    private void Submit(in SnapshotOp op)
    {
        _pendingSteps++;
        queue.Submit(op);
    }

    private void ReadIfNeeded()
    {
        if (!_isAtEnd && _readTag is null && _pendingSteps < PendingStepsMax)
        {
            _readTag = identities.NextNumber();
            store.Read(_nextChunk++, _readTag.Value);
        }
    }
}
