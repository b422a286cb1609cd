namespace RaftSim.Server;

/// <summary>
/// Applies committed commands to the user's state machine outside the server's event loop, with a
/// <see cref="StateMachineRunner"/>. It reports the results in order, with <see cref="ServerInput.Applied"/>, and never from
/// within the call that submits the commands.
/// </summary>
internal interface IApplyStage
{
    /// <summary>The state machine, only for those of its members that do not use its state.</summary>
    internal IStateMachine? Machine => null;

    /// <summary>
    /// Whether it reports an exception in Apply with <see cref="ServerInput.ApplyFailed"/>, and has a <see cref="CommandUndo"/>.
    /// </summary>
    internal bool UndoesCommands => false;

    /// <inheritdoc cref="ReplayCheck.Index"/>
    internal LogIndex ReplayCheckIndex => default;

    /// <summary>What it is doing at the moment. Reading this never waits for the state machine.</summary>
    internal ApplyActivity Activity => default;

    /// <summary>
    /// Queues a call of <see cref="Checksummer.Poll"/>, and returns the result of the latest one that has completed, without
    /// blocking.
    /// </summary>
    internal ChecksumReport PollChecksums(ChecksumPoll poll) => ChecksumReport.Empty;

    /// <summary>Records that the leader asks for this server's verdict on a restore, so that a rejection aborts it.</summary>
    internal void RecordRestorePoll(LogIndex restore) { }

    /// <summary>
    /// Queues commands in log order. Once they are applied, the stage must report everything up to <paramref name="through"/>
    /// as applied, with one result for each of <paramref name="entries"/>, even if there are no entries.
    /// </summary>
    void Submit(ReadOnlyMemory<AppliedEntry> entries, LogIndex through);

    /// <summary>
    /// Queues a query to the state machine after everything submitted before. The result is reported by
    /// <see cref="ServerInput.Queried"/> with the same <paramref name="number"/>.
    /// </summary>
    void Query(ulong number, ReadOnlyMemory<byte> query);

    /// <summary>Queues a query, but may report an error instead of running it if the client is no longer waiting.</summary>
    internal void Query(ulong number, QueryRequest request) => Query(number, request.Query);

    /// <summary>
    /// Executes a step of taking or restoring a snapshot of the state machine. <see cref="SnapshotOpKind.Capture"/> and the steps
    /// of restoring are queued after everything submitted before, while reading proceeds in parallel with applying. The
    /// completion of each step is reported by <see cref="ServerInput.SnapshotStep"/>, unless <c>SnapshotOpKind</c> says
    /// otherwise.
    /// </summary>
    void Submit(in SnapshotOp op);
}
