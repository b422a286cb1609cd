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
    public static string? FindShortage()
    {
        long limit = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        long usable = limit - Math.Min(ReserveBytesMax, limit / 8);
        return GC.GetTotalMemory(forceFullCollection: false) > usable && GC.GetTotalMemory(forceFullCollection: true) > usable
            ? FormattableString.Invariant($"it does not fit beside the present state into the heap limit of {limit >> 20} MiB")
            : null;
    }
}
