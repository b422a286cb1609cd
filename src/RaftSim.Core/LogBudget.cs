namespace RaftSim;

/// <summary>
/// Divides the memory of a log. The newest entries get half, pages that were read back a quarter, and entries that wait for the
/// state machine a quarter. Each share takes at least one entry, so the total is at most the budget and four entries.
/// </summary>
/// <param name="Bytes">The whole budget.</param>
internal readonly record struct LogBudget(long Bytes)
{
    /// <summary>What an entry costs besides its payload.</summary>
    public const int EntryOverheadBytes = 64;

    /// <summary>Keeps the whole log in memory, for a consensus whose shell cannot read entries back.</summary>
    public static LogBudget Unlimited => new(long.MaxValue);

    /// <summary>The newest entries. Older ones leave the memory once they are durable.</summary>
    public long Tail => Bytes / 2;

    /// <summary>The unit in which they leave it.</summary>
    public long Chunk => Bytes / 16;

    /// <summary>
    /// One stage of the pipeline: a leader's entries that are not durable, those in flight to one follower, those that wait for
    /// the state machine, or all pages.
    /// </summary>
    public long Window => Bytes / 4;

    /// <summary>What is read back at a time. No frame is larger, because a frame is only read as a whole.</summary>
    public long Page => Bytes / 8;

    /// <summary>A follower's entries that are not durable. A leader with the same budget sends less.</summary>
    public long Received => Tail - Page;

    /// <summary>Returns what an entry costs.</summary>
    public static long CostOf(in LogEntry entry) => entry.Payload.Length + EntryOverheadBytes;

    /// <summary>Returns what entries cost.</summary>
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
