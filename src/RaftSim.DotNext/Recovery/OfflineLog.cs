using DotNext.Net.Cluster;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.DotNext;

/// <summary>
/// Reads the log in a stopped server's data directory, in the same form that the storage tools use for the built-in engine. Until
/// a migration is complete, that is the <see cref="LegacyLog"/>. The caller must hold the directory lock.
/// </summary>
internal sealed class OfflineLog
{
    private static readonly string _engine = new DotNextEngine().Name;

    private readonly List<string> _notes = [];

    // The servers of all configurations, by the form in which a vote for them is stored.
    private readonly Dictionary<ServerId, ServerId> _candidates = [];

    /// <summary>
    /// Reads the log. Throws <see cref="ServerFailedException"/> if a server would reject it or fail while replaying it.
    /// </summary>
    /// <param name="directory">The data directory; <see langword="null"/> for a simulated one, which needs no migration.</param>
    /// <param name="server">The server's own log and snapshot.</param>
    public OfflineLog(string? directory, LogReading server)
    {
        RecoveredState state = new() { Cluster = server.State.Cluster };
        Action<Action<LogEntry>>? rescan = null;
        LegacyLog? legacy = directory is null ? null : LegacyLog.Read(directory, server);
        if (legacy is not null)
        {
            State = legacy.State;
            state = state with { HardState = legacy.HardState, LogStart = legacy.Start, Unloaded = legacy.Outline() };
            rescan = visit => VisitEntries(legacy, visit);
            _notes.AddRange(legacy.Notes);
        }
        else if (server.State.EngineState is { } bytes)
        {
            State = EngineState.Decode(bytes);
            state = server.State;
            rescan = visit => VisitEntries(server, visit);
        }
        else
        {
            State = new(MemberList.Of([]), -1) { InitialConfiguration = LegacyLog.BootstrapConfigurationOf(server.State) };
        }

        LogIndex snapshot = server.Snapshot?.Snapshot.Last.Index ?? default;
        Commit = Math.Max(State.Commit, (long)snapshot.Value);
        LogReading reading = Combine(server, state, rescan);
        Contents = LogContents.OfCustomEngine(reading, State.InitialConfiguration);
        if (Contents.Problem is var (index, rule))
        {
            throw new ServerFailedException(legacy is null
                ? $"{EngineMarker.ServerDirectory}/{server.CorruptionAt(index, rule)}"
                : $"entry {index} of the log in {legacy.LogPath}: {rule}");
        }

        ScanMembership(reading, snapshot);
        (Term term, ServerId vote) = state.HardState;
        ServerId candidate = vote.IsNone ? default : _candidates.GetValueOrDefault(vote, new("unknown"));
        Reading = Combine(server, state with { HardState = new(term, candidate) }, rescan);
        if (state.LogStart.Index > snapshot)
        {
            _notes.Add($"entries {snapshot.Next} to {state.LogStart.Index} are only in the state on disk; only the server can "
                + "check that state, and changes of the configuration or of autopilot's settings in these entries are not shown");
        }

        if (directory is not null && server.State.EngineState is not null && Directory.Exists(LegacyLog.DirectoryIn(directory)))
        {
            _notes.Add($"the migration of {_engine}/ was interrupted; the server completes it at startup");
        }
    }

    /// <summary>The engine's entries, term and vote, with the server's identity, snapshot and segments.</summary>
    public LogReading Reading { get; }

    /// <summary>The decoded contents of <see cref="Reading"/>.</summary>
    public LogContents Contents { get; }

    /// <summary>The stored state. It has no members if the server has only recorded its bootstrap.</summary>
    public EngineState State { get; }

    /// <summary>The stored commit index, or the end of the snapshot. Later entries may be committed, too.</summary>
    public long Commit { get; }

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

    /// <summary>Returns the stored form of a vote for the member with a name.</summary>
    public static ServerId VoteFor(string name) => EngineState.VoteFor(ClusterMemberId.FromEndPoint(MemberList.EndPointOf(name)));

    private static FileId InServerDirectory(FileId file) => new($"{EngineMarker.ServerDirectory}/{file}");

    private static void VisitEntries(LegacyLog legacy, Action<LogEntry> visit)
    {
        foreach (LogEntry entry in legacy.EntriesAfter(legacy.Start.Index))
        {
            visit(entry);
        }
    }

    // Leaves out the entry of the bootstrap, which has the same index and term as the entry that replaced it.
    private static void VisitEntries(LogReading server, Action<LogEntry> visit) => server.Rescan!(entry =>
    {
        if (entry.Index > CommittedConfiguration.FirstIndex || entry.Kind != EntryKind.Configuration)
        {
            visit(entry);
        }
    });

    private void ScanMembership(LogReading reading, LogIndex snapshot)
    {
        ReadOnlyMemory<byte> first =
            reading.Snapshot is { } stored ? SnapshotMap.Decode(stored.Manifest).Configuration : State.InitialConfiguration;
        if (!first.IsEmpty)
        {
            Adopt(NamedConfiguration.Decode(first), isCommitted: true);
        }

        reading.ForEachEntry(entry =>
        {
            if (entry.Index <= snapshot || Contents.IsLogReplaced)
            {
                return;
            }

            if (EntryKinds.IsMemberList(entry))
            {
                LastMemberListIndex = (long)entry.Index.Value;
            }
            else if (entry.Kind == EntryKind.Configuration && NamedConfiguration.TryDecode(entry.Payload) is { } configuration)
            {
                Adopt(configuration, isCommitted: (long)entry.Index.Value <= Commit);
            }
        });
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
            _candidates[VoteFor(name)] = server.Id;
        }
    }

    private static LogReading Combine(
        LogReading server, RecoveredState state, Action<Action<LogEntry>>? rescan) => new(new(), state)
    {
        Id = server.Id,
        Disk = server.Disk,
        Segments = [.. server.Segments.Select(static segment => segment with { File = InServerDirectory(segment.File) })],
        Snapshot = server.Snapshot is { } snapshot ? snapshot with { File = InServerDirectory(snapshot.File) } : null,
        Unfinished = [.. server.Unfinished.Select(InServerDirectory)],
        Frames = server.Frames,
        SyncedThrough = server.SyncedThrough,
        Damage = null,
        Rescan = rescan,
    };
}
