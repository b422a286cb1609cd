namespace RaftSim.Server;

/// <summary>Limits stored times and indexes, so that nothing overflows as they advance.</summary>
internal static class StoredNumbers
{
    /// <summary>As nanoseconds, about 146 years.</summary>
    public const ulong Max = 1UL << 62;

    /// <summary>Returns a stored value of the cluster's clock.</summary>
    public static Duration ClockOf(ulong nanos) => new((long)Math.Min(nanos, Max));
}
