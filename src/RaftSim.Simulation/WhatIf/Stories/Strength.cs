namespace RaftSim.Simulation.Stories;

/// <summary>How strong a cluster really is, whatever it reports.</summary>
/// <param name="Voters">The voters that work.</param>
/// <param name="Tolerance">How many of them may fail.</param>
internal readonly record struct Strength(int Voters, int Tolerance);
