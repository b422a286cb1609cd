using Microsoft.Extensions.Logging;
using RaftSim.Runtime;
using RaftSim.Storage;

namespace RaftSim.DotNext;

// The steps, and what a crash or a full disk leaves after each:
// 1. Validate the old files and the free space. Nothing has changed.
// 2. Start the server's log over, with term, vote, members and IsMigrating. From here on, earlier releases refuse the directory,
//    so the old files stay as they are.
// 3. Append the entries in batches. The next attempt continues after the last one that is in the log.
// 4. The last of these batches clears IsMigrating. From here on, the old files are never read again.
// 5. Delete the old files. The next attempt deletes the rest.

/// <summary>Moves a <see cref="LegacyLog"/> into the server's own log.</summary>
internal static partial class LogMigration
{
    private const long BatchBytesMax = 1 << 20;

    // The log preallocates a step of its current segment, and one of the next.
    private const long ReserveBytes = 2 << 20;

    /// <summary>
    /// Migrates a data directory if it has DotNext's files. Throws <see cref="ServerFailedException"/> if they are corrupt, and
    /// <see cref="DataFolderException"/> if the disk is full or fails.
    /// </summary>
    /// <param name="directory">The data directory.</param>
    /// <param name="server">The server's own files, open for exclusive use.</param>
    /// <param name="logger">The logger.</param>
    public static void Run(string directory, DataFolder server, ILogger logger)
    {
        string files = LegacyLog.DirectoryIn(directory);
        if (!Directory.Exists(files))
        {
            return;
        }

        LogReading reading = server.ReadPaged(static _ => { });
        if (LegacyLog.Read(directory, reading) is { } legacy)
        {
            LogIndex copied = reading.State.EngineState is null ? LogIndex.Zero : reading.State.LastIndex;
            LogIndex previous = LogIndex.Max(copied, legacy.Start.Index);
            RequireSpace(directory, server, legacy.EntriesAfter(previous));
            Migrating(logger, legacy.Last - previous, files);
            foreach (LogBatch batch in BatchesAfter(legacy, reading.State, previous, server.SegmentBytes / 4))
            {
                server.Append(reading, batch);
            }
        }
        else if (reading.State.EngineState is not null)
        {
            // A killed process may have left the last batch in the page cache only.
            server.OpenLog(reading);
        }

        try
        {
            Directory.Delete(files, recursive: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            NotDeleted(logger, files, e.Message);
        }
    }

    private static void RequireSpace(string directory, DataFolder server, IEnumerable<LogEntry> entries)
    {
        // The end of a segment stays unused if the next batch does not fit.
        long bytes = entries.Sum(static entry => LogBudget.CostOf(entry));
        long segments = bytes / server.SegmentBytes;
        long unusedPerSegment = Math.Min(2 * BatchBytesMax, server.SegmentBytes);
        long needed = ReserveBytes + bytes + (segments * unusedPerSegment);
        if (server.FreeBytes is { } free && free < needed)
        {
            throw new DataFolderException(directory, $"migrating its log needs {ByteCount.Format(needed)} of free disk space, "
                + $"but only {ByteCount.Format(free)} are free; nothing was changed");
        }
    }

    private static IEnumerable<LogBatch> BatchesAfter(LegacyLog legacy, RecoveredState copy, LogIndex previous, long batchBytes)
    {
        if (copy.EngineState is null)
        {
            yield return EndingAt(LogIndex.Zero) with { HardState = legacy.HardState, RestartAt = default(LogPosition) };
        }

        if (copy.LogStart != legacy.Start)
        {
            yield return EndingAt(legacy.Start.Index) with { RestartAt = legacy.Start };
        }

        List<LogEntry> entries = [];
        long bytes = 0;
        foreach (LogEntry entry in legacy.EntriesAfter(previous))
        {
            entries.Add(entry);
            bytes += LogBudget.CostOf(entry);
            if (bytes >= Math.Min(batchBytes, BatchBytesMax) || entry.Index == legacy.Last)
            {
                yield return EndingAt(entry.Index) with { Entries = new ReadOnlyMemory<LogEntry>[] { entries.ToArray() } };
                entries.Clear();
                bytes = 0;
            }
        }

        LogBatch EndingAt(LogIndex last) => new()
        {
            EngineState = (last == legacy.Last ? legacy.State : legacy.State with { IsMigrating = true, Commit = 0 }).Encode(),
        };
    }

    [LoggerMessage(20, LogLevel.Warning, "Migrating {Entries} entries from {Directory} into the server's log. "
        + "Releases up to 0.5.0 cannot open the data directory afterwards")]
    private static partial void Migrating(ILogger logger, ulong entries, string directory);

    [LoggerMessage(21, LogLevel.Warning, "{Directory} is no longer needed, but cannot be deleted: {Reason}")]
    private static partial void NotDeleted(ILogger logger, string directory, string reason);
}
