using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.DotNext;

/// <summary>
/// Reads the log in a stopped server's data directory, in the same form that the storage tools use for the built-in engine. It
/// bypasses DotNext, which would write to the files. The caller must hold the directory lock.
/// </summary>
internal sealed class OfflineLog
{
    private static readonly string _engine = new DotNextEngine().Name;

    private readonly StoredEntries _entries;
    private readonly List<string> _notes = [];

    // The servers of all configurations, by name.
    private readonly Dictionary<string, ServerId> _serversByName = new(StringComparer.Ordinal);

    /// <summary>
    /// Reads the log. Throws <see cref="ServerFailedException"/> if a server would reject it or fail while replaying it.
    /// </summary>
    /// <param name="directory">The data directory.</param>
    /// <param name="server">
    /// The server's local log, which holds its identity, its snapshot and the initial configuration.
    /// </param>
    public OfflineLog(string directory, LogReading server)
    {
        string engine = Path.Combine(directory, _engine);
        LogPath = Path.Combine(engine, "log");
        MembersPath = Path.Combine(engine, "members");
        _entries = new(LogPath);
        Start = server.Snapshot?.Snapshot.Last ?? default;
        bool hasFiles = new StoredFiles(engine).Check(server.State.HardState.Term.Value, Start);
        (Members, MembersVersion, _) = MemberFileFormat.Read(MembersPath) ?? (MemberList.Of([]), -1, false);
        long last = (long)Start.Index.Value;
        if (hasFiles)
        {
            Start = Directory.Exists(Path.Combine(directory, "state")) ? FindStartOfStateOnDisk() : Start;
            (Commit, last) = CheckEntries();
        }

        LogEntry? first = server.State.LoadedEntries is [{ } entry, ..] ? entry : null;
        if ((server.Snapshot is { } stored ? SnapshotMap.Decode(stored.Manifest).Configuration : first?.Payload) is { } payload)
        {
            Adopt(NamedConfiguration.Decode(payload), isCommitted: true);
        }

        UnloadedLog outline = Scan(last);
        Reading = Combine(server, outline, hasFiles ? StoredVote.Read(LogPath, _serversByName) : default);
        Contents = LogContents.OfCustomEngine(Reading, first);
        if (Contents.Problem is var (index, rule))
        {
            throw new ServerFailedException($"entry {index} of the log in {LogPath}: {rule}");
        }
    }

    /// <summary>The directory of DotNext's log.</summary>
    public string LogPath { get; }

    /// <summary>The path of the <see cref="MemberStore"/>.</summary>
    public string MembersPath { get; }

    /// <summary>DotNext's entries, term and vote, with the server's identity, snapshot and segments.</summary>
    public LogReading Reading { get; }

    /// <summary>The decoded contents of <see cref="Reading"/>.</summary>
    public LogContents Contents { get; }

    /// <summary>The position before the first entry.</summary>
    public LogPosition Start { get; }

    /// <summary>The stored commit index. Later entries may be committed, too.</summary>
    public long Commit { get; }

    /// <summary>The stored members.</summary>
    public MemberList Members { get; }

    /// <summary>The version of <see cref="Members"/>.</summary>
    public long MembersVersion { get; }

    /// <summary>The index of the last member list in the log; 0 for none.</summary>
    public long LastMemberListIndex { get; private set; }

    /// <summary>The latest configuration.</summary>
    public NamedConfiguration Latest { get; private set; } = NamedConfiguration.Empty;

    /// <summary>The latest configuration up to <see cref="Commit"/>, which the server uses when it starts.</summary>
    public NamedConfiguration Committed { get; private set; } = NamedConfiguration.Empty;

    /// <summary>Notes on what the server will repair at startup, and on what only the server can verify.</summary>
    public IReadOnlyList<string> Notes => _notes;

    /// <summary>Whether a data directory belongs to this engine.</summary>
    public static bool IsIn(string directory) => string.Equals(EngineMarker.Read(directory), _engine, StringComparison.Ordinal);

    /// <summary>Returns the name of one of the server's own files, relative to the data directory.</summary>
    public static FileId InServerDirectory(FileId file) => new($"{EngineMarker.ServerDirectory}/{file}");

    // A server with an on-disk state machine starts from that state's checkpoint, which may be later than its metadata-only
    // snapshot. DotNext then deletes the pages before the checkpoint.
    private LogPosition FindStartOfStateOnDisk()
    {
        LogPosition start = _entries.FindStart(Start, StoredVote.ReadTerm(LogPath));
        if (start != Start)
        {
            _notes.Add($"entries {Start.Index.Next} to {start.Index} are only in the state on disk; only the server can check "
                + "that state, and changes of the configuration or of autopilot's settings in these entries are not shown");
        }

        return start;
    }

    private (long Commit, long Last) CheckEntries()
    {
        (long commit, long last, long stored) = _entries.Check(Start, ReplacementMarker.Read(LogPath)?.From);
        if (last < stored)
        {
            _notes.Add(FormattableString.Invariant(
                $"entries {last + 1} to {stored}: a crash interrupted their replacement; the server discards them at startup"));
        }
        else if (_entries.FindWrittenEnd(last) is var written && written > last)
        {
            _notes.Add(FormattableString.Invariant($"entries {last + 1} to {written} are beyond the checkpoint; ")
                + "a crash leaves such entries unacknowledged, and the server discards them");
        }

        return (commit, last);
    }

    private UnloadedLog Scan(long last)
    {
        LogMetadata outline = new();
        LogPosition end = Start;
        foreach (LogEntry entry in EntriesThrough(last))
        {
            long index = (long)entry.Index.Value;
            end = new(entry.Index, entry.Term);
            outline.Append(entry.Index, entry.Term, entry.Payload.Length);
            LastMemberListIndex = _entries.IsMemberList(index) ? index : LastMemberListIndex;

            // LogContents reports a configuration that cannot be decoded.
            if (entry.Kind == EntryKind.Configuration && NamedConfiguration.TryDecode(entry.Payload) is { } configuration)
            {
                Adopt(configuration, isCommitted: index <= Commit);
            }
        }

        return new(end, outline.Runs, []);
    }

    private IEnumerable<LogEntry> EntriesThrough(long last)
    {
        for (long index = (long)Start.Index.Value + 1; index <= last; index++)
        {
            yield return _entries.Read(index);
        }
    }

    private void Adopt(NamedConfiguration configuration, bool isCommitted)
    {
        Latest = configuration;
        if (isCommitted)
        {
            Committed = configuration;
        }

        foreach ((string name, ConfiguredServer server) in configuration.Servers)
        {
            _serversByName[name] = server.Id;
        }
    }

    private LogReading Combine(LogReading server, UnloadedLog outline, HardState vote) => new(new FrameLocator())
    {
        Id = server.Id,
        Disk = server.Disk,
        State = new() { Cluster = server.State.Cluster, HardState = vote, LogStart = Start, Unloaded = outline },
        Segments = [.. server.Segments.Select(static segment => segment with { File = InServerDirectory(segment.File) })],
        Snapshot = server.Snapshot is { } snapshot ? snapshot with { File = InServerDirectory(snapshot.File) } : null,
        Unfinished = [.. server.Unfinished.Select(InServerDirectory)],
        Frames = server.Frames,
        SyncedThrough = server.SyncedThrough,
        Damage = null,
        Rescan = visit =>
        {
            foreach (LogEntry entry in EntriesThrough((long)outline.Last.Index.Value))
            {
                visit(entry);
            }
        },
    };
}
