namespace RaftSim.Server;

/// <summary>The steps of taking and restoring a snapshot of the user's state machine.</summary>
internal enum SnapshotOpKind : byte
{
    /// <summary>Captures the current state.</summary>
    Capture,

    /// <summary>
    /// Reads the next part of the captured state into <see cref="SnapshotOp.Buffer"/>. Reports the number of bytes,
    /// which is lower than the size of the buffer only at the end.
    /// </summary>
    Read,

    /// <summary>Releases the captured state. Not reported.</summary>
    Release,

    /// <summary>Begins to restore a state. An earlier restore that was not committed is aborted.</summary>
    BeginRestore,

    /// <summary>
    /// Restores the next bytes from <see cref="SnapshotOp.Buffer"/>, which does not change until this step is reported.
    /// </summary>
    Restore,

    /// <summary>Replaces the state with the restored one.</summary>
    CommitRestore,

    /// <summary>Aborts the restore. Not reported.</summary>
    AbandonRestore,

    /// <summary>
    /// Like <see cref="Capture"/>, but for a snapshot export (an operator's backup). It is kept alongside any other captured
    /// state until its release.
    /// </summary>
    CaptureCopy,

    /// <summary>Opens an on-disk state. It comes before all other steps.</summary>
    Open,

    /// <summary>Persists an on-disk state, and reports its durable index.</summary>
    Persist,
}

/// <summary>One step of taking or restoring a snapshot of the user's state machine.</summary>
/// <param name="Number">Identifies the snapshot. All its steps have this ID, and each report returns it.</param>
/// <param name="Kind">What to do.</param>
/// <param name="Through">For Capture and CommitRestore: the last entry that the state includes.</param>
/// <param name="Buffer">For Read: the buffer to fill. For Restore: the bytes.</param>
internal readonly record struct SnapshotOp(
    ulong Number, SnapshotOpKind Kind, LogIndex Through = default, Memory<byte> Buffer = default)
{
    /// <summary>
    /// For CommitRestore: describes the snapshot. For Persist: describes the state; <see langword="null"/> to query only the
    /// durable index.
    /// </summary>
    internal StateCheckpoint? Checkpoint { get; init; }

    /// <summary>For CommitRestore: the <see cref="SnapshotManifest.StateTypes"/> of the snapshot.</summary>
    internal string StateTypes { get => field ?? Checkpoint?.Manifest.StateTypes ?? ""; init; }

    /// <summary>For the steps of a restore: why the state is replaced.</summary>
    internal RestoreReason Reason { get; init; }

    /// <summary>
    /// Returns the last entry of the state that this step has loaded; <see langword="null"/> for another step, or for an undo.
    /// </summary>
    public LogIndex? FindRestoredIndex(SnapshotOpResult result) =>
        Kind is SnapshotOpKind.CommitRestore or SnapshotOpKind.Open && Reason != RestoreReason.Undo && result.Error.Length == 0
            ? result.Checkpoint?.Last.Index ?? Through
            : null;

    /// <summary>
    /// Fills the buffer from a state, as Read requires. Returns the number of bytes, which is lower than the size of
    /// the buffer only at the end.
    /// </summary>
    public int Fill(ISnapshotSource source)
    {
        ArgumentNullException.ThrowIfNull(source);
        int filled = 0;
        int read = 1;
        while (read > 0 && filled < Buffer.Length)
        {
            read = source.Read(Buffer.Span[filled..]);
            filled += read;
        }

        return filled;
    }
}

/// <summary>The result of a step.</summary>
/// <param name="Kind">The step.</param>
/// <param name="Length">
/// For Read: the number of bytes read. For Capture: -1 if the state machine does not support snapshots. For Persist: the size of
/// the checkpoint.
/// </param>
/// <param name="Error">The human-readable reason for a failure; empty on success.</param>
internal sealed record SnapshotOpResult(SnapshotOpKind Kind, int Length = 0, string Error = "")
{
    /// <summary>For CaptureCopy: the <see cref="IStateMachine.SnapshotName"/>.</summary>
    public string Name { get; init; } = "";

    /// <summary>For Capture: the checksum that belongs to the captured state.</summary>
    internal RunningChecksum Checksum { get; init; }

    /// <summary>For CommitRestore and Open: the <see cref="IStateMachine.WakeAt"/> of the state.</summary>
    internal TimeSpan? WakeAt { get; init; }

    /// <summary>For Open: the checkpoint of the state; <see langword="null"/> for a new state.</summary>
    internal StateCheckpoint? Checkpoint { get; init; }

    /// <summary>For Persist: the latest index that is durable, including the restore index offset.</summary>
    internal LogIndex DurableIndex { get; init; }
}
