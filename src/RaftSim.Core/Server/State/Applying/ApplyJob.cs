namespace RaftSim.Server;

/// <summary>One piece of work for the <see cref="ApplyExecutor"/>.</summary>
internal closed record ApplyJob
{
    /// <summary>Whether it must wait behind a command that is failed or blocked, because it uses the state after that.</summary>
    public bool IsInLogOrder => this switch
    {
        EntriesJob or QueryJob => true,
        SnapshotJob { Op: var op } => op.Kind != SnapshotOpKind.Read && op.Reason != RestoreReason.Undo,
        ChecksumJob or ReplayJob or ResumeJob => false,
    };
}

/// <summary>Applies entries. The report has a result for each, and says that everything up to an index is applied.</summary>
internal sealed record EntriesJob(ReadOnlyMemory<AppliedEntry> Entries, LogIndex Through) : ApplyJob;

/// <summary>Executes a query, unless its client no longer waits. The report has its number.</summary>
internal sealed record QueryJob(ulong Number, QueryRequest Request) : ApplyJob;

/// <summary>Refreshes <see cref="IApplyStage.LatestChecksums"/>. It has no report.</summary>
internal sealed record ChecksumJob(ChecksumPoll Poll) : ApplyJob;

/// <summary>Executes a step of taking or restoring a snapshot.</summary>
internal sealed record SnapshotJob(SnapshotOp Op) : ApplyJob;

/// <summary>Applies entries before a failed command again, and drops their results and events.</summary>
/// <param name="Entries">The entries.</param>
/// <param name="RestoresInitialState">Whether it first restores the state that the state machine had before any entry.</param>
/// <param name="IsLast">Whether the failed command is next.</param>
internal sealed record ReplayJob(ReadOnlyMemory<AppliedEntry> Entries, bool RestoresInitialState, bool IsLast) : ApplyJob;

/// <summary>Executes the jobs that were held since a command failed, beginning with that command.</summary>
/// <param name="Skips">The agreed skips, which include that of the command.</param>
internal sealed record ResumeJob(Skip[] Skips) : ApplyJob;
