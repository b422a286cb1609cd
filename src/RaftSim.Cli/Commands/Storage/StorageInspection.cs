using System.Globalization;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Storage;

namespace RaftSim.Cli.Commands;

/// <summary><c>raftsim storage inspect</c>: shows the contents of a data directory.</summary>
internal static class StorageInspection
{
    /// <summary>Runs the command.</summary>
    public static int Run(StoredLog log, string? entries, bool showsContent, bool asJson, Terminal terminal)
    {
        if (showsContent && entries is null)
        {
            throw new UsageException("--content: needs --entries, such as --entries 12..12");
        }

        (ulong First, ulong Last)? range = entries is null ? null : ParseRange(entries);
        using DataFolder directory = log.OpenToRead();
        (LogReading reading, LogContents contents) = log.Read(directory);
        IReadOnlyList<LogEntry>? listed = range is { } requested ? EntriesInRange(reading, requested, entries!) : null;
        StoredLogView view = new(log, reading, contents, listed) { ShowsContent = showsContent };
        if (asJson)
        {
            terminal.Out.WriteLine(StoredLogJson.Of(view));
        }
        else
        {
            StoredLogText.Print(view, terminal.Out);
        }

        return 0;
    }

    private static (ulong First, ulong Last) ParseRange(string text)
    {
        string[] bounds = text.Split("..");
        return bounds.Length == 2
            && TryRead(bounds[0], out ulong first)
            && TryRead(bounds[1], out ulong last)
            && first <= last
            ? (first, last)
            : throw new UsageException(
                $"--entries \"{text}\": must be A..B, two indexes of at least 1, the smaller one first");

        static bool TryRead(string bound, out ulong index) =>
            ulong.TryParse(bound, NumberStyles.None, CultureInfo.InvariantCulture, out index) && index > 0;
    }

    private static List<LogEntry> EntriesInRange(LogReading reading, (ulong First, ulong Last) range, string text)
    {
        List<LogEntry> listed = [];
        reading.ForEachEntry(entry =>
        {
            if (entry.Index.Value >= range.First && entry.Index.Value <= range.Last)
            {
                listed.Add(entry);
            }
        });
        LogIndex start = reading.State.LogStart.Index;
        LogIndex last = reading.State.LastIndex;
        return listed.Count > 0 ? listed : throw new UsageException(start == last
            ? $"--entries \"{text}\": the log has no entries"
            : $"--entries \"{text}\": the log contains entries {start.Next} to {last}");
    }
}

/// <summary>The parts of a log that are shown.</summary>
/// <param name="Log">The log.</param>
/// <param name="Reading">The segments, snapshot and state that were read.</param>
/// <param name="Contents">The decoded contents of the log.</param>
/// <param name="EntriesInRange">The entries to list, or <see langword="null"/> if none were requested.</param>
internal sealed record StoredLogView(
    StoredLog Log, LogReading Reading, LogContents Contents, IReadOnlyList<LogEntry>? EntriesInRange)
{
    /// <summary>Whether the content of the listed entries is shown.</summary>
    public bool ShowsContent { get; init; }

    /// <summary>The index of the first entry in the log, or 0 if the log is empty.</summary>
    public LogIndex First
    {
        get
        {
            LogIndex start = Reading.State.LogStart.Index;
            return start < Reading.State.LastIndex ? start.Next : default;
        }
    }

    /// <summary>The index of the last entry in the log or in the snapshot, or 0 if both are empty.</summary>
    public LogIndex Last => Contents.Last.Index;
}
