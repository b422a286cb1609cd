namespace RaftSim.Server;

/// <summary>
/// Runs the jobs of an <see cref="ApplyExecutor"/> outside the server's loop: on a thread in the runtime, and in virtual time in
/// the simulator. Their results return to the loop as inputs, never from within <see cref="Submit"/>.
/// </summary>
internal interface IApplyStage
{
    /// <summary>The state machine, only for those of its members that do not use its state.</summary>
    IStateMachine? Machine => null;

    /// <inheritdoc cref="ReplayCheck.Index"/>
    LogIndex ReplayCheckIndex => default;

    /// <summary>What it is doing at the moment. Reading this never waits for the state machine.</summary>
    ApplyActivity Activity => default;

    /// <summary>The result of the latest <see cref="ChecksumJob"/> that has completed.</summary>
    ChecksumReport LatestChecksums => ChecksumReport.Empty;

    /// <summary>Records that the leader asks for this server's verdict on a restore, so that a rejection aborts it.</summary>
    void RecordRestorePoll(LogIndex restore) { }

    /// <summary>Queues a job after all earlier ones. Only a <see cref="SnapshotOpKind.Read"/> may run beside them.</summary>
    void Submit(ApplyJob job);
}
