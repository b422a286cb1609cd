namespace RaftSim.WhatIf.Reports;

/// <summary>The kinds of event in a run report.</summary>
internal enum ReportEventKind : byte
{
    /// <summary>The operator or the world does something.</summary>
    Action,

    /// <summary>A leaderless period begins, however short.</summary>
    NoLeader,

    /// <summary>A server becomes the leader.</summary>
    NewLeader,

    /// <summary>The leader reports a previously healthy server as unhealthy, for any reason.</summary>
    Unhealthy,

    /// <summary>A server is listed as failed.</summary>
    Failed,

    /// <summary>The leader reports a server as healthy again.</summary>
    HealthyAgain,

    /// <summary>A server is no longer a member.</summary>
    Removed,

    /// <summary>A server becomes a member.</summary>
    Admitted,

    /// <summary>A non-voter is promoted to voter.</summary>
    Promoted,

    /// <summary>A voter is demoted to non-voter.</summary>
    Demoted,

    /// <summary>Autopilot refuses a change.</summary>
    Refused,

    /// <summary>A server has been faulty for a while, and is still reported as healthy.</summary>
    UndetectedFault,

    /// <summary>One more failure would stop the cluster.</summary>
    NoQuorumMargin,

    /// <summary>A write outage begins that is long enough to be reported.</summary>
    WritesStop,

    /// <summary>Writes complete again.</summary>
    WritesResume,

    /// <summary>Committed entries are lost.</summary>
    DataLost,

    /// <summary>An expectation is not met.</summary>
    UnmetExpectation,

    /// <summary>A checker has found a bug.</summary>
    Violation,

    /// <summary>A sentence that only explains other events, or the reported health.</summary>
    Remark,
}

/// <summary>One event of a run report.</summary>
/// <param name="At">The time since the start of the report.</param>
/// <param name="Template">The sentence template, without a full stop; empty if another sentence covers the event.</param>
/// <param name="Server">The affected server; -1 for none.</param>
/// <param name="Key">A comparison key without names, times and amounts; empty for actions.</param>
internal sealed record ReportEvent(Duration At, string Template, int Server, string Key)
{
    /// <summary>The kind of event.</summary>
    public ReportEventKind Kind { get; init; }

    /// <summary>For <see cref="ReportEventKind.WritesResume"/>, how long writes had stopped.</summary>
    public Duration Outage { get; init; }
}
