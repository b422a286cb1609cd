namespace RaftSim.Server;

/// <summary>
/// The side of an apply stage that its <see cref="ApplyExecutor"/> calls: it observes the work, and carries the results to the
/// server's loop. All calls come from within <see cref="ApplyExecutor.Execute"/>.
/// </summary>
internal interface IApplyHost
{
    /// <summary>Whether the server stops, so that no further entry or job begins.</summary>
    bool IsStopping => false;

    /// <summary>Called before a job begins, which is later than its submission if it was held.</summary>
    void BeginJob(ApplyJob job);

    /// <summary>Called before each entry, except in a replay.</summary>
    void BeginEntry(in AppliedEntry entry);

    /// <summary>Called after an entry was applied.</summary>
    void EndEntry(in AppliedEntry entry, in ApplyResult result);

    /// <summary>Called instead if the state machine has thrown.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="cause">The state machine's exception.</param>
    /// <param name="isUndone">Whether the command is undone. If not, the server stops.</param>
    void FailEntry(in AppliedEntry entry, Exception cause, bool isUndone);

    /// <summary>After a step of an operator's restore: why there is too little memory to go on; otherwise null.</summary>
    string? FindMemoryShortage(RestoreStep step, Term term) => null;

    /// <summary>Calls <see cref="StateMachineRunner.CarryOut"/>, and reports its result.</summary>
    void CarryOut(in SnapshotOp op);

    /// <summary>Calls a function later or on another thread, and reports what it returns as the result of a query.</summary>
    void FinishConcurrently(QueryJob query, Func<QueryResult> finish);

    void ReportQueried(QueryJob query, QueryResult result);

    void ReportApplied(LogIndex through, ApplyResult[] results);

    /// <summary>Reports a failed command. All entries before it have been reported as applied.</summary>
    void ReportFailed(ApplyFailure failure);

    /// <summary>Reports the end of a <see cref="ReplayJob"/>, with the reason for its failure or an empty string.</summary>
    void ReportReplayed(string error);

    void ReportChecksums(ChecksumReport report);
}
