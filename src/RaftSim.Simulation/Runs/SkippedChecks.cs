namespace RaftSim.Simulation;

/// <summary>The checks that a run has left out, each with its reason.</summary>
internal sealed class SkippedChecks
{
    /// <inheritdoc cref="SimulationResult.Unchecked"/>
    public IReadOnlyList<string> All { get; private set; } = [];

    /// <summary>Returns whether a check has no obstacle. Otherwise the result will name both.</summary>
    public bool CanCheck(string subject, string? obstacle)
    {
        if (obstacle is not null)
        {
            All = [.. All, $"{subject}, because {obstacle}"];
        }

        return obstacle is null;
    }
}
