namespace RaftSim.Server;

/// <summary>The steps of a restore. The numbers are stored, so they must never change; new ones may be added.</summary>
public enum RestoreVerb : byte
{
    /// <summary>Begins a restore, which is named by the index of this entry. Drops an unfinished one.</summary>
    Begin = 1,

    /// <summary>Writes the next part of the saved state.</summary>
    Write = 2,

    /// <summary>Checks whether the state can be restored, after all parts were written.</summary>
    Verify = 3,

    /// <summary>Replaces the state.</summary>
    Commit = 4,

    /// <summary>Drops the restore; the state stays as it is.</summary>
    Abandon = 5,
}

/// <summary>One step of replacing the replicated state with a saved one.</summary>
/// <param name="Verb">The action.</param>
/// <param name="Restore">The restore, by the index of the entry that began it. Not used to begin one.</param>
/// <param name="Number">
/// For a write: the number of the part, from 0. To verify and to commit: the number of all parts.
/// </param>
public sealed record RestoreStep(RestoreVerb Verb, LogIndex Restore = default, ulong Number = 0)
{
    /// <summary>
    /// To commit: the last index of the saved state, as <see cref="SavedPartReply.Last"/> gave it. The indexes of commands
    /// continue above it, even in a new cluster.
    /// </summary>
    public LogIndex SavedIndex { get; init; }

    /// <summary>In the commit that a state on disk receives: describes the new state. It is not part of the log.</summary>
    internal StateCheckpoint? Checkpoint { get; init; }

    /// <summary>
    /// To begin: the size of the saved state. The restore is then refused at once if a server lacks the disk space for it, or
    /// runs a version that cannot take so much. Default: 0, for not known.
    /// </summary>
    public long Bytes { get; init; }
}
