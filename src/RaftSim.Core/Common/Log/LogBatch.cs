namespace RaftSim;

/// <summary>
/// A unit of durability: either everything in the batch becomes durable, or nothing does. It is written as one
/// checksummed frame. A batch never consists of a sequence number alone.
/// </summary>
/// <param name="Sequence">The strictly increasing number that identifies the batch when it is reported as durable.</param>
/// <param name="Cluster">The cluster that the server joined, if this batch records that.</param>
/// <param name="HardState">Term and vote, if they changed.</param>
/// <param name="TruncateFrom">The first index to drop before the entries are appended; null if nothing is dropped.</param>
/// <param name="Entries">
/// The entries to append: consecutive, starting right after the remaining log. May be empty. The receiver reads them
/// before the call that passed the batch returns.
/// </param>
public readonly record struct LogBatch(
    ulong Sequence,
    ClusterId? Cluster,
    HardState? HardState,
    LogIndex? TruncateFrom,
    ReadOnlyMemory<ReadOnlyMemory<LogEntry>> Entries)
{
    /// <summary>If set, the log is reset: all of it is dropped first, and the entries start after this position.</summary>
    public LogPosition? RestartAt { get; init; }

    /// <summary>
    /// What a custom engine stores besides term and vote; the latest value wins. Once a batch has it, every later one must, so
    /// that it outlives the deletion of segments.
    /// </summary>
    internal byte[]? EngineState { get; init; }

    /// <summary>A record of the server's promises, which the log does not interpret. Such a batch has no entries.</summary>
    internal byte[]? Promise { get; init; }

    /// <summary>
    /// Whether a custom engine takes over the log, which so far has only recorded its bootstrap. The term then starts again, too.
    /// </summary>
    internal bool StartsOver => EngineState is not null && RestartAt == default(LogPosition);
}
