namespace RaftSim.Simulation;

/// <summary>Classifies the kinds of faults.</summary>
internal static class FaultKinds
{
    /// <summary>Whether a kind is injected at points in time. The others affect messages or clocks continuously.</summary>
    public static bool IsDiscrete(FaultKind kind) =>
        kind is not (FaultKind.Drop or FaultKind.Duplicate or FaultKind.Reorder or FaultKind.Delay or FaultKind.LateCopy
            or FaultKind.CorruptFrame or FaultKind.Drift or FaultKind.Skew);
}
