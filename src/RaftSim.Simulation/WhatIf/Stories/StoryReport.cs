namespace RaftSim.Simulation.Stories;

/// <summary>What the cluster reports about its health, from a time on.</summary>
/// <param name="At">The time since the start of the story.</param>
/// <param name="Health">The health.</param>
/// <param name="Tolerance">The failure tolerance; 0 without a leader.</param>
internal readonly record struct StoryReport(Duration At, StoryHealth Health, int Tolerance);
