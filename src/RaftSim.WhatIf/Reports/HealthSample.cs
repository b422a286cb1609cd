namespace RaftSim.WhatIf.Reports;

/// <summary>The health that the cluster reports from a given time on.</summary>
/// <param name="At">The time since the start of the report.</param>
/// <param name="Health">The health.</param>
/// <param name="Tolerance">The failure tolerance; 0 without a leader, and before its first check.</param>
internal readonly record struct HealthSample(Duration At, ReportedHealth Health, int Tolerance);
