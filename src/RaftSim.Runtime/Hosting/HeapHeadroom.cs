namespace RaftSim.Runtime;

/// <summary>
/// Tells when the managed heap is close to its limit. At the limit any allocation on any thread can fail, and the server cannot
/// recover from most of these. So a restore that builds a second copy of the state must be refused before that.
/// </summary>
internal static class HeapHeadroom
{
    // The parts in flight, the buffers of the log, and the collector's own overhead.
    private const long ReserveBytesMax = 24 << 20;

    /// <summary>Returns a description if less than the reserve is free even after a full collection.</summary>
    public static string? FindShortage()
    {
        long limit = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        long usable = limit - Math.Min(ReserveBytesMax, limit / 8);
        return GC.GetTotalMemory(forceFullCollection: false) > usable && GC.GetTotalMemory(forceFullCollection: true) > usable
            ? FormattableString.Invariant($"it does not fit beside the present state into the heap limit of {limit >> 20} MiB")
            : null;
    }
}
