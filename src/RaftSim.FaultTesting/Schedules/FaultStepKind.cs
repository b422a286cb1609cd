namespace RaftSim.Testing;

/// <summary>The kinds of <see cref="FaultStep"/>. Each has a method of the same name there.</summary>
public enum FaultStepKind
{
    /// <inheritdoc cref="FaultStep.Wait"/>
    Wait,

    /// <inheritdoc cref="FaultStep.Command(byte[])"/>
    Command,

    /// <inheritdoc cref="FaultStep.Query(byte[])"/>
    Query,

    /// <inheritdoc cref="FaultStep.Crash"/>
    Crash,

    /// <inheritdoc cref="FaultStep.Restart"/>
    Restart,

    /// <inheritdoc cref="FaultStep.Pause"/>
    Pause,

    /// <inheritdoc cref="FaultStep.Partition"/>
    Partition,

    /// <inheritdoc cref="FaultStep.Block"/>
    Block,

    /// <inheritdoc cref="FaultStep.Latency"/>
    Latency,

    /// <inheritdoc cref="FaultStep.Loss"/>
    Loss,

    /// <inheritdoc cref="FaultStep.Heal"/>
    Heal,

    /// <inheritdoc cref="FaultStep.Join"/>
    Join,

    /// <inheritdoc cref="FaultStep.Leave"/>
    Leave,

    /// <inheritdoc cref="FaultStep.TransferLeadership"/>
    TransferLeadership,

    /// <inheritdoc cref="FaultStep.Autopilot"/>
    Autopilot,

    /// <inheritdoc cref="FaultStep.CutStream"/>
    CutStream,

    /// <inheritdoc cref="FaultStep.RefuseConnections"/>
    RefuseConnections,

    /// <inheritdoc cref="FaultStep.ResetConnections"/>
    ResetConnections,

    /// <inheritdoc cref="FaultStep.SlowSync"/>
    SlowSync,

    /// <inheritdoc cref="FaultStep.Clients"/>
    Clients,

    /// <inheritdoc cref="FaultStep.CrashDuringWrite"/>
    CrashDuringWrite,

    /// <inheritdoc cref="FaultStep.PowerLoss"/>
    PowerLoss,

    /// <inheritdoc cref="FaultStep.FailDisk"/>
    FailDisk,

    /// <inheritdoc cref="FaultStep.FillDisk"/>
    FillDisk,

    /// <inheritdoc cref="FaultStep.ClockJump"/>
    ClockJump,

    /// <inheritdoc cref="FaultStep.Upgrade"/>
    Upgrade,

    /// <inheritdoc cref="FaultStep.HealMajority"/>
    HealMajority,

    /// <inheritdoc cref="FaultStep.Replace"/>
    Replace,

    /// <inheritdoc cref="FaultStep.PauseCluster"/>
    PauseCluster,

    /// <inheritdoc cref="FaultStep.DelayJob"/>
    DelayJob,
}
