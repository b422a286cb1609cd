namespace RaftSim.Simulation.Faults;

/// <summary>
/// Chooses the faults of the worlds that concentrate on one kind. Some defects need one kind of fault to be injected repeatedly
/// into an otherwise healthy cluster, which a mix of faults prevents. No choice depends on the number of kinds, so a new kind
/// changes only the worlds that draw it.
/// </summary>
internal static class FaultFocus
{
    /// <summary>One of this many seeds has a focus.</summary>
    private const ulong FocusInterval = 3;

    // Kinds whose numbers are this far apart share a slot in the rotation.
    private const ulong RotationLength = 71;

    private const int ExtraKindsMax = 2;

    /// <summary>
    /// Returns the kind that the world of a seed concentrates on; <see langword="null"/> for a mix. The kinds rotate, so that any
    /// short range of seeds has them all.
    /// </summary>
    public static FaultKind? Of(ulong seed, FaultPlan plan)
    {
        if (!plan.IsSwarm || seed % FocusInterval != 0)
        {
            return null;
        }

        ulong slot = seed / FocusInterval % RotationLength;
        IEnumerable<FaultKind> inSlot = plan.Kinds.Where(kind => (ulong)kind % RotationLength == slot);
        return Shuffled(seed, inSlot).Cast<FaultKind?>().FirstOrDefault();
    }

    /// <summary>Returns the kinds of a world with a focus: that one, and up to two others.</summary>
    public static IReadOnlyList<FaultKind> KindsOf(ulong seed, FaultPlan plan, FaultKind focus)
    {
        int extraKinds = Draw.Of(seed, RandomStream.Swarm).Below(PlanKey.ExtraKinds, ExtraKindsMax + 1);
        return FaultPlan.Of([focus, .. Shuffled(seed, plan.Kinds).Take(extraKinds)]).Kinds;
    }

    private static IEnumerable<FaultKind> Shuffled(ulong seed, IEnumerable<FaultKind> kinds) =>
        kinds.OrderBy(kind => Draw.Of(seed, RandomStream.Swarm).At((int)kind).Bits(PlanKey.Rank));
}
