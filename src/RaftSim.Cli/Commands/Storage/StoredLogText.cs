using System.Globalization;
using RaftSim.Cli.Output;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Storage;

namespace RaftSim.Cli.Commands;

/// <summary>Prints a log as human-readable text.</summary>
internal static class StoredLogText
{
    /// <summary>Prints a log.</summary>
    public static void Print(StoredLogView view, TextWriter output)
    {
        PrintServer(view, output);
        PrintConfiguration(view, output);
        PrintAutopilot(view, output);
        PrintSegments(view.Reading, output);
        foreach (string note in StorageVerification.Notes(view.Log, view.Reading, view.Contents))
        {
            output.WriteOneLine($"note: {note}");
        }

        if (view.EntriesInRange is { } listed)
        {
            output.WriteLine();
            output.WriteLine("Entries");
            Columns.Print(output, "  ", [["Index", "Term", "Kind", "Bytes", "SkipCommands", "What"], .. listed.Select(RowOf)]);
            if (view.ShowsContent)
            {
                PrintContent(listed, output);
            }
        }
    }

    private static void PrintContent(IReadOnlyList<LogEntry> entries, TextWriter output)
    {
        output.WriteLine();
        output.WriteLine("Content of user commands");
        foreach (LogEntry entry in entries)
        {
            if (CommandContent.Of(entry) is { } content)
            {
                string form = content.IsText ? "text" : "base64";
                output.WriteLine($"  {entry.Index} {form}: {PlainText.EscapeCell(content.Value)}");
            }
        }
    }

    private static void PrintServer(StoredLogView view, TextWriter output)
    {
        LogReading reading = view.Reading;
        LogContents contents = view.Contents;
        HardState hardState = reading.State.HardState;
        string counts = string.Create(CultureInfo.InvariantCulture,
            $"{contents.Noops} noop, {contents.Commands} command ({contents.UserCommands} user), "
            + $"{contents.Configurations} configuration");
        Columns.Print(output, "",
        [
            ["Folder", view.Log.FullPath],
            ["Server", reading.Id.ToString()],
            ["Disk", reading.Disk.ToString()],
            ["Cluster", reading.State.Cluster.IsNone ? "none yet" : reading.State.Cluster.ToString()],
            ["Term", hardState.Term.ToString()],
            ["Vote", hardState.Vote.IsNone ? "none" : hardState.Vote.ToString()],
            ["First entry", view.First == LogIndex.Zero ? "none" : view.First.ToString()],
            ["Last entry", view.Last == LogIndex.Zero ? "none" : $"{view.Last}, of term {contents.LastTerm}"],
            ["Entries", counts],
            ["Snapshot", reading.Snapshot is { } stored ? Describe(stored) : "none"],
        ]);
    }

    private static string Describe(SnapshotReading stored) => string.Create(CultureInfo.InvariantCulture,
        $"of index {stored.Snapshot.Last.Index}, term {stored.Snapshot.Last.Term}: {stored.Bytes} bytes in "
        + $"{stored.Chunks} chunks, {stored.File}");

    private static void PrintConfiguration(StoredLogView view, TextWriter output)
    {
        LogContents contents = view.Contents;
        output.WriteLine();
        if (contents.ConfigurationIndex == LogIndex.Zero)
        {
            output.WriteLine("Latest configuration: none");
            return;
        }

        string term = contents.ConfigurationTerm == Term.Zero
            ? "in the snapshot"
            : $"of term {contents.ConfigurationTerm}";
        output.WriteLine($"Latest configuration, entry {contents.ConfigurationIndex} {term}");
        List<string[]> rows = [["Server", "Address", "Suffrage", "Added at", ""]];
        foreach (ref readonly ConfiguredServer server in contents.Configuration.Servers)
        {
            rows.Add(
            [
                server.Id.ToString(), server.Address.ToString(), EntrySummary.Of(server.Suffrage),
                server.AddedAt.ToString(), server.Id == view.Reading.Id ? "this server" : "",
            ]);
        }

        Columns.Print(output, "  ", rows);
    }

    private static void PrintAutopilot(StoredLogView view, TextWriter output)
    {
        ClusterState state = view.Contents.State;
        output.WriteLine();
        if (state.Autopilot is not { } config)
        {
            output.WriteLine("Autopilot configuration: none");
            return;
        }

        string commit = view.Log.DotNext is { } log
            ? $"the stored commit index is {log.Commit}"
            : "the commit index is not stored";
        output.WriteLine($"Autopilot configuration, if every entry is applied ({commit})");
        Columns.Print(output, "  ",
        [
            .. EntrySummary.Of(config).Select(setting => new[] { setting.Name, setting.Value }),
            ["CreateIndex", state.CreateIndex.ToString()],
            ["ModifyIndex", state.ModifyIndex.ToString()],
        ]);
    }

    private static void PrintSegments(LogReading reading, TextWriter output)
    {
        output.WriteLine();
        output.WriteLine("Segments");
        Columns.Print(output, "  ",
        [
            ["File", "Bytes", "Used", "Frames"],
            .. reading.Segments.Select(segment => new[]
            {
                segment.File.Name, FormatNumber(segment.Bytes), FormatNumber(segment.End), FormatNumber(segment.Frames),
            }),
        ]);
        output.WriteLine(
            $"Synced through frame {reading.SyncedThrough} of {reading.Frames}, according to the log itself");
    }

    private static string[] RowOf(LogEntry entry) =>
    [
        entry.Index.ToString(), entry.Term.ToString(), entry.Kind.ToString().ToLowerInvariant(),
        FormatNumber(entry.Payload.Length), EntrySummary.SkipValueOf(entry) ?? "", EntrySummary.Of(entry),
    ];

    private static string FormatNumber(IFormattable number) => number.ToString(null, CultureInfo.InvariantCulture);
}
