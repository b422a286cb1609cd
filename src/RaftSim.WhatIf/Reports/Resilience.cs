namespace RaftSim.WhatIf.Reports;

/// <summary>A cluster's actual resilience, regardless of what it reports.</summary>
/// <param name="Voters">The number of working voters.</param>
/// <param name="Tolerance">The failure tolerance: how many of them may fail.</param>
internal readonly record struct Resilience(int Voters, int Tolerance);
