using RaftSim.Raft;
using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.Server;

/// <summary>
/// The result of replaying all entries of a stored log. The log does not record which entries are committed: a server learns that
/// from its leader.
/// </summary>
public sealed class LogContents
{
    private readonly WireDecoder _decoder = new();
    private readonly ReplicatedState _state = new();

    private LogContents()
    {
    }

    /// <summary>The latest configuration, which is in force when the server starts (dissertation §4.1).</summary>
    public Configuration Configuration { get; private set; } = Configuration.Empty;

    /// <summary>The index of that configuration's entry; 0 for none.</summary>
    public LogIndex ConfigurationIndex { get; private set; }

    /// <summary>
    /// The term of that configuration's entry; 0 for none, or if only the snapshot contains the configuration.
    /// </summary>
    public Term ConfigurationTerm { get; private set; }

    /// <summary>The built-in replicated state.</summary>
    internal ClusterState State => _state.Cluster;

    /// <summary>The term of the last entry; 0 for none.</summary>
    public Term LastTerm => Last.Term;

    /// <summary>The number of entries of the kind <see cref="EntryKind.Noop"/>.</summary>
    public int Noops { get; private set; }

    /// <summary>The number of all entries of the kind <see cref="EntryKind.Command"/>.</summary>
    public int Commands { get; private set; }

    /// <summary>How many of these commands are for the user's state machine.</summary>
    public int UserCommands { get; private set; }

    /// <summary>The number of entries of the kind <see cref="EntryKind.Configuration"/>.</summary>
    public int Configurations { get; private set; }

    /// <summary>
    /// The first invalid entry, and why it is invalid. A server that loads or applies it halts. Later entries were not examined.
    /// <see langword="null"/> if every entry is valid.
    /// </summary>
    public (LogIndex Index, string Rule)? Problem { get; private set; }

    /// <summary>The last entry of the log, or of the snapshot before it.</summary>
    public LogPosition Last { get; private set; }

    /// <summary>
    /// Whether the log does not continue the snapshot. The entries of the log were then never committed, or the
    /// snapshot includes them, and a server drops them all when it starts (dissertation §5.2). This happens if a server
    /// crashes after it has fetched a snapshot.
    /// </summary>
    public bool IsLogReplaced { get; private set; }

    /// <summary>Whether the snapshot is metadata-only, because the state machine keeps the state on disk.</summary>
    public bool HasStateOnDisk { get; private set; }

    /// <summary>The index at which clients would see the last entry.</summary>
    internal LogIndex LastClientIndex => Last.Index + State.RestoreIndexOffset;

    /// <summary>The wall clock in the last command of the log; none without a command.</summary>
    internal WallTime LastCommandTime { get; private set; } = WallTime.None;

    /// <summary>
    /// Applies everything that was read, from the log and the snapshot before it. Throws
    /// an exception if the cluster's part of the snapshot cannot be read.
    /// </summary>
    public static LogContents Of(LogReading reading)
    {
        ArgumentNullException.ThrowIfNull(reading);
        return new LogContents().Replay(reading, trustsStart: false);
    }

    /// <summary>
    /// Like <see cref="Of"/>, for the log of a custom engine. After a migration, it may begin later than a metadata-only snapshot
    /// ends, and with an estimated term.
    /// </summary>
    /// <param name="reading">The log.</param>
    /// <param name="initial">The initial configuration, which the engine keeps outside its entries; empty if it has none.</param>
    internal static LogContents OfCustomEngine(LogReading reading, ReadOnlyMemory<byte> initial)
    {
        LogContents contents = new();
        if (reading.Snapshot is null && !initial.IsEmpty)
        {
            contents.Configuration = WireCodec.Configurations.Decode(initial);
            contents.ConfigurationIndex = new(1);
            contents.ConfigurationTerm = new(1);
        }

        return contents.Replay(reading, trustsStart: reading.State.LogStart.Index >= reading.Snapshot?.Snapshot.Last.Index);
    }

    private LogContents Replay(LogReading reading, bool trustsStart)
    {
        Last = reading.State.LogStart;
        LogPosition snapshot = default;
        if (reading.Snapshot is { } stored)
        {
            Restore(stored);
            snapshot = stored.Snapshot.Last;
            if (!trustsStart && !ContainsEntry(reading, snapshot))
            {
                IsLogReplaced = true;
                Last = snapshot;
                return this;
            }
        }

        reading.ForEachEntry(entry => Add(entry, isInSnapshot: entry.Index <= snapshot.Index));
        return this;
    }

    private static bool ContainsEntry(LogReading reading, in LogPosition last) => last.Index >= reading.State.LogStart.Index
        && last.Index <= reading.State.LastIndex && reading.TermAt(last.Index) == last.Term;

    private void Restore(SnapshotReading stored)
    {
        SnapshotManifest manifest = SnapshotMap.Decode(stored.Manifest);
        State.Restore(manifest);
        HasStateOnDisk = manifest.IsMetadataOnly;
        Configuration = WireCodec.Configurations.Decode(manifest.Configuration);
        ConfigurationIndex = manifest.ConfigurationIndex;
    }

    private void Add(in LogEntry entry, bool isInSnapshot)
    {
        if (Problem is not null)
        {
            return;
        }

        if (entry.Term == Term.Zero || entry.Term < LastTerm)
        {
            Problem = (entry.Index, $"its term {entry.Term} comes after term {LastTerm}");
            return;
        }

        Last = new(entry.Index, entry.Term);
        try
        {
            Apply(entry, isInSnapshot);
        }
        catch (InvariantException e)
        {
            Problem = (entry.Index, e.Message);
        }
    }

    private void Apply(in LogEntry entry, bool isInSnapshot)
    {
        switch (entry.Kind)
        {
            case EntryKind.Noop:
                Noops++;
                break;
            case EntryKind.Command:
                Commands++;
                Apply(entry, _decoder.DecodeCommand(entry.Payload), isInSnapshot);
                break;
            case EntryKind.Configuration:
                Configurations++;
                Configuration configuration = WireCodec.Configurations.Decode(entry.Payload);
                if (entry.Index >= ConfigurationIndex)
                {
                    Configuration = configuration;
                    ConfigurationIndex = entry.Index;
                    ConfigurationTerm = entry.Term;
                }

                break;
            default:
                throw new InvariantException($"its kind {(byte)entry.Kind} is unknown");
        }
    }

    private void Apply(in LogEntry entry, ClusterCommand command, bool isInSnapshot)
    {
        LastCommandTime = command.Time;

        // The snapshot already contains the result of these commands.
        if (isInSnapshot && command
            is InitializeAutopilotCommand or SetAutopilotCommand or RestoreCommand or WriteRecordsCommand or RaiseIndexCommand)
        {
            return;
        }

        if (_state.Apply(command, entry.Index, entry.Term, out AppliedEntry applied) == CommandEffect.ForStateMachine
            && SessionMachine.IsForMachine(applied, new ApplyResult(entry.Index, default)))
        {
            UserCommands++;
        }
    }
}
