namespace RaftSim.Server;

// A restore replaces the replicated state with that of an operator's archive. The client (ArchiveRestore, in RaftSim.Runtime)
// validates the archive, and sends one request for each step. The leader turns each into a command in the log (RestoreProposer,
// which has the safety argument). Every server then checks the order of the committed steps (LogRestore), and passes them to its
// state machine (StateMachineRestore).
//
// 1. Begin. The leader first checks that every server has the disk space (RestoreSpace). The index of the entry is the id of the
//    restore. From here on, no server takes a snapshot.
// 2. Write, once for each part. LogRestore keeps the manifest at the start of the state. The rest goes to a sink of the state
//    machine, whose own state stays as it is.
// 3. Verify. Each server's state machine checks what it has received, and RestoreProgress keeps the verdict.
// 4. Commit. The leader proposes it once its own state machine and those of the followers have accepted the state (RestorePoll,
//    RestoreStatus). For an archive of another cluster, it raises the indexes that clients see (ClientIndexes). For one of this
//    cluster, it keeps deleted tokens deleted (RestoredTokens). At this entry, every server replaces the built-in state
//    (ReplicatedState.ApplyRestore) and that of its state machine.
//
// Before the commit, a restore ends without effect at Abandon, at another Begin, or at the first entry of a later term. The
// client sends Abandon after an error, and the leader proposes it if the client is idle.

/// <summary>The steps of a restore. The values are persisted, so they must never change; new ones may be added.</summary>
public enum RestoreVerb : byte
{
    /// <summary>Begins a restore, which is identified by the index of this entry. Drops an unfinished one.</summary>
    Begin = 1,

    /// <summary>Writes the next part of the saved state.</summary>
    Write = 2,

    /// <summary>Checks whether the state can be restored, after all parts were written.</summary>
    Verify = 3,

    /// <summary>Replaces the state.</summary>
    Commit = 4,

    /// <summary>Aborts the restore; the state stays as it is.</summary>
    Abandon = 5,
}

/// <summary>One step of replacing the replicated state with a saved one.</summary>
/// <param name="Verb">The action.</param>
/// <param name="Restore">The restore, by the index of the entry that began it. Not used to begin one.</param>
/// <param name="Number">For Write: the zero-based part number. For Verify and Commit: the total number of parts.</param>
public sealed record RestoreStep(RestoreVerb Verb, LogIndex Restore = default, ulong Number = 0)
{
    /// <summary>
    /// For Commit: the last index of the saved state, as <see cref="SavedPartReply.Last"/> reported it. The indexes of commands
    /// continue above it, even in a new cluster.
    /// </summary>
    public LogIndex SavedIndex { get; init; }

    /// <summary>In a commit of the log: whether it raises the <see cref="ClientIndexes"/>. Only the leader sets it.</summary>
    internal bool RaisesIndexes { get; init; }

    /// <summary>In a commit of the log: whether <see cref="RestoredTokens"/> applies. Only the leader sets it.</summary>
    internal bool KeepsRevocations { get; init; }

    /// <summary>For Commit: the accessor of the token with which the restore was requested; empty for none.</summary>
    internal string Caller { get; init; } = "";

    /// <summary>In a step that a state machine receives: the <see cref="SnapshotManifest.StateTypes"/> of the archive.</summary>
    internal string StateTypes { get; init; } = "";

    /// <summary>
    /// For Begin: the size of the saved state. The restore is then rejected immediately if a server lacks the disk space for it,
    /// or runs a version that does not support that size. Default: 0, for unknown.
    /// </summary>
    public long Bytes { get; init; }
}
