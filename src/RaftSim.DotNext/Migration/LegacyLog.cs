using RaftSim.Runtime;
using RaftSim.Storage;

namespace RaftSim.DotNext;

/// <summary>
/// The log that releases up to 0.5.0 kept in DotNext's own files, as such a server would open it. Reading changes nothing. The
/// caller must hold the directory lock.
/// </summary>
internal sealed class LegacyLog
{
    private readonly StoredEntries _entries;
    private readonly List<string> _notes = [];

    private LegacyLog(string directory, LogPosition snapshot, ReadOnlyMemory<byte> initial)
    {
        LogPath = Path.Combine(DirectoryIn(directory), "log");
        _entries = new(LogPath);
        HardState stored = StoredVote.Read(LogPath);

        // A fetched snapshot may be of a term that DotNext had not seen yet, and so had not voted in.
        HardState = snapshot.Term > stored.Term ? new(snapshot.Term, default) : stored;

        // A server with an on-disk state machine started from that state's checkpoint, and DotNext deleted the pages before it.
        // A crash may have come before the metadata-only snapshot of that checkpoint.
        Start = HasStateOnDisk(directory) ? _entries.FindStart(snapshot, HardState.Term) : snapshot;
        (long commit, long last) = CheckEntries();
        Last = new((ulong)last);
        (MemberList members, long version, _) = MemberFileFormat.Read(Path.Combine(DirectoryIn(directory), "members"))!.Value;
        State = new(members, version) { Commit = commit, InitialConfiguration = initial };
    }

    /// <summary>The directory of DotNext's log.</summary>
    public string LogPath { get; }

    /// <summary>Term and vote.</summary>
    public HardState HardState { get; }

    /// <summary>The members, the commit index and the initial configuration.</summary>
    public EngineState State { get; }

    /// <summary>The position before the first entry.</summary>
    public LogPosition Start { get; }

    /// <summary>The index of the last entry.</summary>
    public LogIndex Last { get; }

    /// <summary>Notes on the entries that are left out.</summary>
    public IReadOnlyList<string> Notes => _notes;

    /// <summary>Returns the directory of DotNext's files in a data directory.</summary>
    public static string DirectoryIn(string directory) => Path.Combine(directory, "dotnext");

    /// <summary>
    /// Validates a data directory. Returns <see langword="null"/> if DotNext's files are not needed, because the server's log is
    /// complete or they were never used. Throws <see cref="ServerFailedException"/> if a file is corrupt or missing.
    /// </summary>
    /// <param name="directory">The data directory.</param>
    /// <param name="server">The server's own log and snapshot.</param>
    public static LegacyLog? Read(string directory, LogReading server)
    {
        // A copied log may begin after the snapshot, as the original did. The server closes that gap before it deletes a segment.
        bool isGapExpected = server is { HasGap: true, Segments: [{ FirstOrdinal: 1 }, ..] } && HasStateOnDisk(directory);
        if (server.Damage is { } corruption && !isGapExpected)
        {
            throw new ServerFailedException($"{EngineMarker.ServerDirectory}/{corruption}");
        }

        RecoveredState recovered = server.State;
        EngineState? copied = recovered.EngineState is { } bytes ? EngineState.Decode(bytes) : null;
        LogPosition snapshot = server.Snapshot?.Snapshot.Last ?? default;
        ulong bootstrapState = copied is null ? recovered.HardState.Term.Value : NodeBootstrap.StateJoined + 1;
        if (copied is { IsMigrating: false } || !new StoredFiles(DirectoryIn(directory)).Check(bootstrapState, snapshot))
        {
            return null;
        }

        LegacyLog log = new(directory, snapshot, copied?.InitialConfiguration ?? BootstrapConfigurationOf(recovered));
        if (copied is not null && !log.Continues(recovered))
        {
            throw Corruption.Of(log.LogPath, "it has changed since its migration began");
        }

        return log;
    }

    /// <summary>Returns the initial configuration in a log without an engine state; empty if it has none.</summary>
    public static ReadOnlyMemory<byte> BootstrapConfigurationOf(RecoveredState server) =>
        server.LoadedEntries is [{ } entry, ..] ? entry.Payload : default;

    /// <summary>Reads the entries after an index, one at a time.</summary>
    public IEnumerable<LogEntry> EntriesAfter(LogIndex previous)
    {
        for (LogIndex index = previous.Next; index <= Last; index = index.Next)
        {
            yield return _entries.Read((long)index.Value);
        }
    }

    /// <summary>Returns the terms and sizes of the entries.</summary>
    public UnloadedLog Outline()
    {
        LogMetadata outline = new();
        LogPosition end = Start;
        foreach (LogEntry entry in EntriesAfter(Start.Index))
        {
            end = new(entry.Index, entry.Term);
            outline.Append(entry.Index, entry.Term, entry.Payload.Length);
        }

        return new(end, outline.Runs, []);
    }

    private static bool HasStateOnDisk(string directory) => Directory.Exists(Path.Combine(directory, "state"));

    private bool Continues(RecoveredState copy) =>
        copy.HardState == HardState && copy.LastIndex < Last && (copy.LastIndex == LogIndex.Zero || copy.LogStart == Start);

    private (long Commit, long Last) CheckEntries()
    {
        (long commit, long last, long stored) = _entries.Check(Start, ReplacementMarker.Read(LogPath)?.From);
        if (last < stored)
        {
            _notes.Add(FormattableString.Invariant(
                $"entries {last + 1} to {stored}: a crash interrupted their replacement; the server discards them at startup"));
        }
        else
        {
            long written = _entries.FindWrittenEnd(last);
            if (written > last)
            {
                _notes.Add(FormattableString.Invariant($"entries {last + 1} to {written} are beyond the checkpoint; ")
                    + "a crash leaves such entries unacknowledged, and the server discards them");
            }
        }

        return (commit, last);
    }
}
