namespace RaftSim.Simulation.Faults;

/// <summary>All kinds of faults, with their rates and actions.</summary>
internal static class FaultCatalogue
{
    private static readonly Entry[] _entries = Order(
        [
            .. NetworkFaults.All, .. ProcessFaults.All, .. DiskFaults.All, .. OperatorFaults.All, .. LeadershipFaults.All,
            .. PolicyFaults.All, .. AddressFaults.All, .. CloneFaults.All, .. LeaveFaults.All, .. RestoreFaults.All,
            .. RecoveryFaults.All, .. TokenFaults.All, .. SaveFaults.All, .. ForeignClusterFaults.All, .. RaceWindowFaults.All,
            .. InstallationFaults.All,
            .. from kind in FaultCounts.Kinds.ToArray() where !FaultKinds.IsDiscrete(kind) select new Entry(kind),
        ]);

    /// <summary>
    /// Returns the average time between two faults of a kind; 0 for those that affect messages or clocks.
    /// </summary>
    public static Duration MeanInterval(FaultKind kind) => Duration.Seconds(_entries[(int)kind].IntervalSeconds);

    /// <summary>Returns the share of the worlds that have a kind; <see langword="null"/> if the seed decides.</summary>
    public static int? PerMille(FaultKind kind) => _entries[(int)kind].PerMille;

    /// <summary>Injects a fault. Does nothing if this kind does not apply to the world now.</summary>
    public static void Inject(FaultKind kind, FaultContext fault) => _entries[(int)kind].Inject!(fault);

    /// <summary>Returns the options of a network with one more kind of fault, of level 0 to 3.</summary>
    public static LinkOptions Degrade(LinkOptions options, FaultKind kind, int level) => kind switch
    {
        FaultKind.Drop => options with { DropPerMille = 3 << (2 * level) },
        FaultKind.Duplicate => options with { DuplicatePerMille = 5 << (2 * level) },
        FaultKind.Reorder => options with { ReorderPerMille = 10 << (2 * level) },
        FaultKind.Delay => options with { SlowPerMille = 2 << (2 * level) },
        FaultKind.LateCopy => options with { LateCopyPerMille = 1 << level },
        FaultKind.CorruptFrame => options with { CorruptPerMille = 1 << level },
        _ => options,
    };

    private static Entry[] Order(Entry[] entries)
    {
        Entry[] ordered = new Entry[FaultCounts.NumberLimit];
        foreach (Entry entry in entries)
        {
            Invariant.Require(ordered[(int)entry.Kind] is null, "a kind of fault must be in the catalogue only once");
            ordered[(int)entry.Kind] = entry;
        }

        Invariant.Require(entries.Length == FaultCounts.Kinds.Length, "every kind of fault must be in the catalogue");
        return ordered;
    }

    /// <summary>A kind of fault.</summary>
    /// <param name="Kind">The kind.</param>
    /// <param name="IntervalSeconds">
    /// The average number of seconds between two faults. Each world scales it by a factor from 1/4 to 2.
    /// </param>
    /// <param name="Inject">The action that injects the fault.</param>
    /// <param name="PerMille">
    /// The share of the worlds that have the kind, if it should not depend on a world's fault density. That suits the kinds that
    /// find the most defects, and operator procedures, which achieve little under heavy faults.
    /// </param>
    internal sealed record Entry(
        FaultKind Kind, int IntervalSeconds = 0, Action<FaultContext>? Inject = null, int? PerMille = null);
}
