namespace RaftSim;

/// <summary>The state that a server reads back from durable storage; <see cref="Empty"/> on its first start.</summary>
internal sealed record RecoveredState
{
    /// <summary>The state of a server that has never written anything.</summary>
    public static RecoveredState Empty { get; } = new();

    /// <summary>The cluster that the server belongs to; none before it has joined one.</summary>
    public ClusterId Cluster { get; init; }

    /// <summary>Term and vote.</summary>
    public HardState HardState { get; init; }

    /// <summary>The latest snapshot; <see langword="null"/> for none.</summary>
    public SnapshotHandle? Snapshot { get; init; }

    /// <summary>
    /// The position before the first entry; at most the end of the snapshot. (0, 0) if the log is complete.
    /// </summary>
    public LogPosition LogStart { get; init; }

    /// <summary>Returns the error message for a log that starts after the end of its snapshot.</summary>
    internal static string LogGapMessage(LogIndex start, LogIndex snapshot) => snapshot == LogIndex.Zero
        ? $"the log begins after index {start}, but there is no snapshot"
        : $"the log begins after index {start}, but the snapshot ends at index {snapshot}";

    /// <summary>The entries after <see cref="LogStart"/>, without gaps.</summary>
    public IReadOnlyList<LogEntry> Entries { get; init; } = [];

    /// <inheritdoc cref="LogBatch.EngineState"/>
    internal byte[]? EngineState { get; init; }

    /// <summary>Each <see cref="LogBatch.Promise"/> in the segments that still exist, in order.</summary>
    internal IReadOnlyList<byte[]> Promises { get; init; } = [];

    /// <summary>Replaces <see cref="Entries"/> if they are too large to load into memory.</summary>
    internal UnloadedLog? Unloaded { get; init; }

    /// <summary>The entries that are in memory. They include all configurations.</summary>
    internal IReadOnlyList<LogEntry> LoadedEntries => Unloaded?.AlwaysLoaded ?? Entries;

    /// <summary>The index and the term of the last entry.</summary>
    internal LogPosition LastPosition => Unloaded?.Last ?? (Entries is [.., var last] ? new(last.Index, last.Term) : LogStart);

    /// <summary>The index of the last entry.</summary>
    internal LogIndex LastIndex => Unloaded?.Last.Index ?? LogStart.Index + (ulong)Entries.Count;
}
