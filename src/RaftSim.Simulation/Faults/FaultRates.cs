namespace RaftSim.Simulation.Faults;

/// <summary>Determines how often faults strike the world of a seed, and how many of its messages they affect.</summary>
internal static class FaultRates
{
    /// <summary>
    /// Returns the average time between two strikes of a kind: a quarter, half, once or twice the value in the
    /// catalogue. The kind that a world concentrates on has one of the first two.
    /// </summary>
    public static Duration MeanGap(ulong seed, FaultPlan plan, FaultKind kind)
    {
        int scale = Draw.Of(seed, Concern.Swarm).At((int)kind).Below(PlanKey.Gap, FaultFocus.Of(seed, plan) == kind ? 2 : 4);
        return FaultCatalogue.MeanGap(kind) * (1L << scale) / 4;
    }

    /// <summary>Returns how a network treats messages until the world is at peace.</summary>
    public static LinkOptions Worsen(ulong seed, IReadOnlyList<FaultKind> kinds, LinkOptions options)
    {
        Draw swarm = Draw.Of(seed, Concern.Swarm);
        return kinds.Aggregate(
            options, (worse, kind) => FaultCatalogue.Worsen(worse, kind, swarm.At((int)kind).Below(PlanKey.Level, 4)));
    }
}
