namespace RaftSim.Simulation.Faults;

/// <summary>
/// Chooses the faults of the worlds that concentrate on one kind. Some defects need one kind of fault to strike again and again
/// in a cluster that is otherwise well, which a mix of faults prevents.
/// </summary>
internal static class FaultFocus
{
    /// <summary>One of this many seeds has a focus.</summary>
    private const ulong Every = 3;

    private const int CompanionsMax = 2;

    /// <summary>
    /// Returns the kind that the world of a seed concentrates on; <see langword="null"/> for a mix. The kinds take turns, so that
    /// any short range of seeds has them all.
    /// </summary>
    public static FaultKind? Of(ulong seed, FaultPlan plan) => plan is { IsSwarm: true, Kinds.Count: > 0 } && seed % Every == 0
        ? plan.Kinds[(int)(seed / Every % (ulong)plan.Kinds.Count)]
        : null;

    /// <summary>Returns the kinds of a world with a focus: that one, and up to two others.</summary>
    public static IReadOnlyList<FaultKind> KindsOf(ulong seed, FaultPlan plan, FaultKind focus)
    {
        Draw swarm = Draw.Of(seed, Concern.Swarm);
        IEnumerable<FaultKind> companions = Enumerable.Range(0, swarm.Below(PlanKey.Companions, CompanionsMax + 1))
            .Select(number => plan.Kinds[swarm.At(number).Below(PlanKey.Companion, plan.Kinds.Count)]);
        return FaultPlan.Of([focus, .. companions]).Kinds;
    }
}
