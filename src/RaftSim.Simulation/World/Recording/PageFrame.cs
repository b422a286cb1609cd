namespace RaftSim.Simulation.Recording;

/// <summary>What a page shows around its timeline. Each part is HTML.</summary>
/// <param name="Title">The title of the page.</param>
/// <param name="Report">What comes before the timeline; empty for nothing.</param>
/// <param name="Heading">The heading of the timeline.</param>
internal sealed record PageFrame(string Title, string Report, string Heading);
