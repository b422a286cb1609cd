namespace RaftSim.Simulation;

/// <summary>How a world was drawn from its seed, which decides whether the command line can replay it.</summary>
/// <param name="Plan">The faults that it was drawn for.</param>
/// <param name="Workload">The workload that was drawn.</param>
/// <param name="DisabledTraits">The traits that were not drawn.</param>
/// <param name="Zones">The number of zones, if it was given.</param>
/// <param name="IsAdjusted">Whether a program has changed the drawn options.</param>
/// <param name="Option">The command-line option that changes them in the same way.</param>
internal sealed record SwarmOrigin(
    FaultPlan Plan, Workload Workload, SwarmTraits DisabledTraits, int? Zones, bool IsAdjusted, string Option = "");
