namespace RaftSim.WhatIf.Reports;

/// <summary>A line of a run report: the events of about one second.</summary>
/// <param name="At">The time of the first event since the start of the report.</param>
/// <param name="Health">The health that the cluster reports afterwards.</param>
/// <param name="FailureTolerance">The failure tolerance that the cluster reports afterwards.</param>
/// <param name="Text">The events in sentences.</param>
internal sealed record ReportLine(Duration At, ReportedHealth Health, int FailureTolerance, string Text)
{
    /// <summary>
    /// The actual failure tolerance afterwards. A cluster reports a higher one until it has detected a failure.
    /// </summary>
    internal int RealTolerance { get; init; } = int.MaxValue;

    /// <summary>A comparison key without times and amounts, used to find repeated lines.</summary>
    internal string Key { get; init; } = "";

    /// <summary>The indexes of its events among those of the report; empty for the final line.</summary>
    internal Range Events { get; init; }
}
