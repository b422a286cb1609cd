namespace RaftSim;

/// <summary>
/// Divides the log's memory budget: half for the newest entries, a quarter for pages read back from disk, and a quarter for
/// entries waiting to be applied. Each share holds at least one entry, so the total is at most the budget plus four entries.
/// </summary>
/// <param name="Bytes">The whole budget.</param>
internal readonly record struct LogBudget(long Bytes)
{
    /// <summary>The memory overhead of an entry, in addition to its payload.</summary>
    public const int EntryOverheadBytes = 64;

    /// <summary>Keeps the whole log in memory, for a consensus engine whose host cannot read entries back from disk.</summary>
    public static LogBudget Unlimited => new(long.MaxValue);

    /// <summary>The budget for the newest entries. Older ones are evicted once they are durable.</summary>
    public long Tail => Bytes / 2;

    /// <summary>The unit of eviction.</summary>
    public long Chunk => Bytes / 16;

    /// <summary>
    /// The budget for one pipeline stage: a leader's entries that are not yet durable, those in flight to one follower, those
    /// waiting to be applied, or all cached pages.
    /// </summary>
    public long Window => Bytes / 4;

    /// <summary>The size of one read from disk. No frame is larger, because a frame is only read as a whole.</summary>
    public long Page => Bytes / 8;

    /// <summary>The budget for a follower's entries that are not yet durable. A leader with the same budget sends less.</summary>
    public long ReceiveWindow => Tail - Page;

    /// <summary>Returns the memory cost of an entry, in bytes.</summary>
    public static long CostOf(in LogEntry entry) => entry.Payload.Length + EntryOverheadBytes;

    /// <summary>
    /// Returns how many of the first entries fit into the remaining bytes, and deducts their cost. The very first entry of a
    /// batch or a message always fits.
    /// </summary>
    public static int CountWithin(ReadOnlySpan<LogEntry> entries, ref long bytesLeft, bool isFirst)
    {
        for (int i = 0; i < entries.Length; i++)
        {
            long bytes = CostOf(entries[i]);
            bool alwaysFits = isFirst && i == 0;
            if (bytes > bytesLeft && !alwaysFits)
            {
                return i;
            }

            bytesLeft -= bytes;
        }

        return entries.Length;
    }

    /// <summary>Returns the total memory cost of the entries, in bytes.</summary>
    public static long CostOf(ReadOnlySpan<LogEntry> entries)
    {
        long bytes = 0;
        foreach (ref readonly LogEntry entry in entries)
        {
            bytes += CostOf(entry);
        }

        return bytes;
    }
}
