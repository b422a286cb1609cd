namespace RaftSim.Runtime;

/// <summary>
/// Detects when the managed heap is close to its limit. At the limit any allocation on any thread can fail, and the server cannot
/// recover from most such failures. So a restore, which builds a second copy of the state, must be rejected earlier.
/// </summary>
internal static class HeapHeadroom
{
    // Covers in-flight chunks, log buffers and GC overhead.
    private const long ReserveBytesMax = 24 << 20;

    /// <summary>Returns a description if less than the reserve is free even after a full collection.</summary>
    /// <param name="canAbort">
    /// Whether a rejection aborts the restore. Otherwise, as in log replay, the restore may be committed, so it gets half of the
    /// reserve. It may also have been aborted, and must then not exhaust the heap.
    /// </param>
    public static string? FindShortage(bool canAbort)
    {
        // The limit applies to committed memory, which includes fragmentation and free regions. Both values are as of the last
        // collection, so the present size of the objects is checked, too.
        GCMemoryInfo last = GC.GetGCMemoryInfo();
        long limit = last.TotalAvailableMemoryBytes;
        long reserve = Math.Min(ReserveBytesMax, limit / 8);
        if (!canAbort)
        {
            reserve /= 2;
        }

        long usable = limit - reserve;
        if (Math.Max(last.TotalCommittedBytes, GC.GetTotalMemory(forceFullCollection: false) + last.FragmentedBytes) <= usable)
        {
            return null;
        }

        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        return GC.GetGCMemoryInfo().TotalCommittedBytes > usable
            ? FormattableString.Invariant($"it does not fit beside the present state into the heap limit of {limit >> 20} MiB")
                + ": give the servers more memory"
            : null;
    }
}
