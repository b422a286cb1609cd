namespace RaftSim.WhatIf.Reports;

/// <summary>The health that a cluster reports.</summary>
internal enum ReportedHealth : byte
{
    /// <summary>There is no leader, so nothing is reported.</summary>
    NoLeader,

    /// <summary>A new leader has not checked the servers yet, so the failure tolerance is not known.</summary>
    NotChecked,

    /// <summary>At least one server is unhealthy.</summary>
    Unhealthy,

    /// <summary>Every server is healthy.</summary>
    Healthy,
}
