using System.Globalization;
using RaftSim.Cli.Output;
using RaftSim.Server;
using RaftSim.Storage;

namespace RaftSim.Cli.Commands;

/// <summary>
/// <c>raftsim storage verify</c>: checks whether a server would start from a data directory and could use every entry in it.
/// </summary>
internal static class StorageVerification
{
    /// <summary>Runs the command.</summary>
    public static int Run(StoredLog log, Terminal terminal)
    {
        long startedAt = terminal.Time.GetTimestamp();
        (LogReading reading, LogContents contents) = log.Read();
        TimeSpan elapsed = terminal.Time.GetElapsedTime(startedAt);
        foreach (string note in Notes(log, reading, contents))
        {
            terminal.Out.WriteOneLine($"note: {note}");
        }

        long snapshotBytes = reading.Snapshot?.Bytes ?? 0;
        double megabytes = (reading.Segments.Sum(segment => segment.Bytes) + snapshotBytes) / 1e6;
        string snapshot = reading.Snapshot is { } stored
            ? string.Create(CultureInfo.InvariantCulture, $"a snapshot of index {stored.Snapshot.Last.Index}, ")
            : "";
        ulong entries = reading.State.LastIndex - reading.State.LogStart.Index;
        ulong frames = reading.Segments.Aggregate(0UL, (sum, segment) => sum + segment.Frames);
        terminal.Out.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"ok: {reading.Segments.Count} segments, {frames} frames, {entries} entries, "
            + $"{snapshot}{megabytes / Math.Max(elapsed.TotalSeconds, 1e-6):F1} MB/s"));
        return 0;
    }

    /// <summary>
    /// Lists what the server repairs automatically at startup without data loss, and what only the server can check.
    /// </summary>
    public static IEnumerable<string> Notes(StoredLog log, LogReading reading, LogContents contents)
    {
        if (contents.HasStateOnDisk && reading.Snapshot is { } metadataSnapshot)
        {
            yield return $"{metadataSnapshot.File}: it is a stub, because the state machine keeps the state on disk; only the "
                + "server can "
                + $"check that this state reaches index {metadataSnapshot.Snapshot.Last.Index}";
        }

        foreach (string note in log.DotNext?.Notes ?? [])
        {
            yield return note;
        }

        foreach (LogSegment segment in reading.Segments)
        {
            if (segment.Rest > 0)
            {
                string cause = segment.RestRule.Length > 0 ? segment.RestRule : "it starts with zeros";
                yield return $"{segment.File}, offset {segment.End}: the last frame is followed by {segment.Rest} bytes of an "
                    + $"unacknowledged write that a crash interrupted ({cause}); the server discards them at startup";
            }
        }

        foreach (FileId file in reading.Unfinished)
        {
            yield return $"{file}: it is incomplete; the server deletes it at startup";
        }
    }
}
