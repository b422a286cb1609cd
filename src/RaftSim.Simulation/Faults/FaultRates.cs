namespace RaftSim.Simulation.Faults;

/// <summary>Determines the fault rates in the world of a seed, and how many of its messages are affected.</summary>
internal static class FaultRates
{
    /// <summary>
    /// Returns the average time between two injections of a kind: a quarter, half, once or twice the value in the catalogue. The
    /// kind that a world concentrates on has one of the first two.
    /// </summary>
    public static Duration MeanInterval(ulong seed, FaultPlan plan, FaultKind kind)
    {
        int scale = Draw.Of(seed, RandomStream.Swarm).At((int)kind).Below(PlanKey.Gap, FaultFocus.Of(seed, plan) == kind ? 2 : 4);
        return FaultCatalogue.MeanInterval(kind) * (1L << scale) / 4;
    }

    /// <summary>Returns the link options that apply during the fault phase.</summary>
    public static LinkOptions Degrade(ulong seed, IReadOnlyList<FaultKind> kinds, LinkOptions options)
    {
        Draw swarm = Draw.Of(seed, RandomStream.Swarm);
        return kinds.Aggregate(
            options, (degraded, kind) => FaultCatalogue.Degrade(degraded, kind, swarm.At((int)kind).Below(PlanKey.Level, 4)));
    }
}
