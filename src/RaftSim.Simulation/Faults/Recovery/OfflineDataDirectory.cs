using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Simulation.Checkers;
using RaftSim.Simulation.Directories;
using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.Simulation.Recovery;

/// <summary>
/// A crash-consistent copy of a server's data directory. Offline tools run on it without advancing virtual time.
/// </summary>
internal sealed class OfflineDataDirectory
{
    private readonly SimEngine _engine;
    private readonly CommitHistory _history;
    private readonly Prng _random;
    private ulong _token;

    /// <summary>Copies the data directory of a running or stopped server, and reads it.</summary>
    public OfflineDataDirectory(SimServer server, SimEngine engine, CommitHistory history, Prng random)
    {
        Server = server;
        _engine = engine;
        _history = history;
        _random = random;
        Disk = new SimDisk(random, new SimDiskOptions(), (token, _) => _token = token);
        Disk.CloneFrom(server.Disk, random);
        State = (server.StateDirectory?.Clone(random) as TallyStateDirectory)?.Last;
        Read();
    }

    /// <summary>The server whose data directory was copied.</summary>
    public SimServer Server { get; }

    public SimDisk Disk { get; }

    /// <summary>The state that the state machine keeps on disk; <see langword="null"/> for none.</summary>
    public TallyStateDirectory.Transaction? State { get; }

    public LogReading Reading { get; private set; } = null!;

    /// <summary>The tools for the log. They need a <see cref="Reading"/> without corruption.</summary>
    public IOfflineLog Log { get; private set; } = null!;

    /// <summary>The full log from index 1. The prefix covered by the snapshot is filled in from the commit history.</summary>
    public List<LogEntry> Entries { get; private set; } = [];

    /// <summary>The latest configuration among <see cref="Entries"/>, or else the initial one.</summary>
    public Configuration Configuration { get; private set; } = Configuration.Empty;

    public LogIndex ConfigurationIndex { get; private set; }

    /// <summary>Whether the log does not contain the snapshot's last entry, so that all its entries are discarded.</summary>
    public bool IsLogSuperseded { get; private set; }

    public LogPosition Last => Entries.Count == 0 ? default : new(Entries[^1].Index, Entries[^1].Term);

    private LogPosition Snapshot => Reading.Snapshot?.Snapshot.Last ?? default;

    /// <summary>Returns whether this log has all entries covered by another copy's snapshot and on-disk state.</summary>
    public bool Covers(OfflineDataDirectory other) => Has(other.Snapshot)
        && (other.State is null || Has(StateCheckpoint.TryDecode(other.State.Checkpoint, out _, out _)!.Last));

    /// <summary>Returns whether a configuration member has this data directory's server ID and disk ID.</summary>
    public bool Matches(ConfiguredServer member) => member.Id == Reading.Id && member.Disk == Reading.Disk;

    /// <summary>
    /// Appends a batch, as <c>raftsim storage recover</c> does. The power fails after a number of operations, or as soon as the
    /// batch is reported as durable. Returns whether it was reported as durable.
    /// </summary>
    public bool Append(in LogBatch batch, int operations)
    {
        WriteAheadLog log = new(Disk, new WriteAheadLogOptions
        {
            RequestedId = Reading.Id,
            NewId = Reading.Id,
            NewDisk = Reading.Disk,
            SegmentBytes = Server.Options.SegmentBytes,
        });
        log.Open();
        bool isDurable = false;
        for (int done = 0; done < operations && !isDurable; done++)
        {
            log.Complete(CompleteNextOperation());
            while (log.TryTakeEvent(out WriteAheadLogEvent logEvent))
            {
                if (logEvent.Kind == WriteAheadLogEventKind.Opened)
                {
                    log.Append(batch);
                    log.Flush();
                }
                else if (logEvent.Kind == WriteAheadLogEventKind.Durable)
                {
                    isDurable = true;
                }
                else
                {
                    throw new ViolationException(RecoveryRun.Name, $"the log cannot be written: {logEvent.Text}");
                }
            }
        }

        Disk.Crash(_random);
        Read();
        return isDurable;
    }

    private void Read()
    {
        LogReader reader = new(Disk);
        reader.Open();
        while (reader.Result is null)
        {
            reader.Complete(CompleteNextOperation());
        }

        Reading = reader.Result;
        if (Reading.Damage is not null)
        {
            return;
        }

        Log = _engine.OpenOffline(Reading);
        Reading = Log.Reading;
        Entries = [.. _history.EntriesThrough(Reading.State.LogStart.Index), .. Reading.State.Entries];
        IsLogSuperseded = !Has(Snapshot);
        if (IsLogSuperseded)
        {
            Entries = [.. _history.EntriesThrough(Snapshot.Index)];
        }

        int latest = Entries.FindLastIndex(static entry => entry.Kind == EntryKind.Configuration);
        Configuration = latest < 0 ? Log.InitialConfiguration : WireCodec.Configurations.Decode(Entries[latest].Payload);
        ConfigurationIndex = Configuration.Servers.IsEmpty ? LogIndex.Zero : new((ulong)Math.Max(latest, 0) + 1);
    }

    private bool Has(LogPosition position) => position.Index == LogIndex.Zero
        || (position.Index <= Last.Index && Entries[(int)position.Index.Value - 1].Term == position.Term);

    private DiskCompletion CompleteNextOperation() => Disk.TryComplete(_token, out DiskCompletion completion)
        ? completion
        : throw new ViolationException(RecoveryRun.Name, "the tool waits for a disk that has nothing to do");
}
