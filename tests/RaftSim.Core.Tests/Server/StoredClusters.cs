using RaftSim.Autopilot;
using RaftSim.Core.Tests.Storage;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.Core.Tests.Server;

/// <summary>Stored logs of servers in a cluster.</summary>
internal static class StoredClusters
{
    /// <summary>Returns the address of a server. Number 1 is the owner of the log.</summary>
    public static ServerAddress Address(int number) => new($"10.0.0.{number}:1");

    /// <summary>Creates a server of a configuration.</summary>
    public static ConfiguredServer Configured(int number, Suffrage suffrage = Suffrage.Voter, ulong addedAt = 1)
    {
        DiskId disk = number == 1 ? StoredLogs.D1 : new(9, (ulong)number);
        return new(new($"s{number}"), Address(number), disk, suffrage, new(addedAt));
    }

    /// <summary>Creates an entry that holds a configuration.</summary>
    public static LogEntry Entry(ulong index, ulong term, params ConfiguredServer[] servers) => new(
        new(index), new(term), EntryKind.Configuration, WireCodec.Configurations.Encode(new Configuration(servers)));

    /// <summary>Creates an entry that holds a command.</summary>
    public static LogEntry Entry(ulong index, ulong term, ClusterCommand command) =>
        new(new(index), new(term), EntryKind.Command, WireCodec.EncodeCommand(command));

    /// <summary>Creates the empty entry of a new leader.</summary>
    public static LogEntry Noop(ulong index, ulong term) => new(new(index), new(term), EntryKind.Noop, default);

    /// <summary>Creates a command that writes autopilot's settings.</summary>
    public static SetAutopilotCommand Set(ulong trailing) =>
        new(AutopilotConfig.Default with { MaxTrailingLogs = trailing }, null)
        {
            Id = new(new("s1"), 1, 1),
            Time = default,
        };

    /// <summary>Creates a command that writes autopilot's initial settings.</summary>
    public static InitializeAutopilotCommand Initialize() =>
        new(AutopilotConfig.Default) { Id = new(new("s1"), 1, 2), Time = default };

    /// <summary>Creates a command for the user's state machine.</summary>
    public static UserCommand User() => new(new byte[] { 1 }) { Id = new(new("s1"), 1, 3), Time = default };

    /// <summary>Creates a directory of server s1 with these entries.</summary>
    public static MemoryDisk Folder(ulong term, params LogEntry[] entries) => StoredLogs.Of(
        new LogBatch(1, new ClusterId(7, 8), new HardState(new(term), new("s2")), null, StoredLogs.Slices(entries)));

    /// <summary>Adds a snapshot without a state machine's state to a directory.</summary>
    public static void AddSnapshot(MemoryDisk disk, LogPosition last, SnapshotManifest manifest)
    {
        StoredSnapshot snapshot = new(new(1, 1), new(7, 8), last, 4_096);
        byte[] prefix = SnapshotPrefix.Of(SnapshotMap.Encode(manifest));
        byte[] chunk = new byte[SnapshotFormat.ChunkHeaderBytes + prefix.Length];
        prefix.CopyTo(chunk, SnapshotFormat.ChunkHeaderBytes);
        SnapshotFormat.SealChunk(chunk, snapshot.Id, 0, isLast: true);
        SnapshotRig rig = SnapshotRig.Opened(disk);
        rig.Store.Create(snapshot);
        rig.Store.Write(chunk);
        Assert.Equal(SnapshotStoreEventKind.Finished, Assert.Single(rig.Run()).Kind);
    }
}
