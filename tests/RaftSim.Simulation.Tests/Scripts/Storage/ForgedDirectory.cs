using System.Text;
using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Server;
using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Writes a data directory by hand, with right checksums around any content (docs/internals/STORAGE.md). It begins as a valid
/// log, and remembers what a reader must find. Methods that write return the place, with the rule that is broken there.
/// </summary>
internal sealed class ForgedDirectory
{
    public const byte HasCluster = 1, HasHardState = 2, HasTruncation = 4, HasEntries = 8, HasRestart = 16;
    public const int SegmentBytes = 4_096, ChunkBytes = 64;

    private readonly ReadOnlyMemory<byte> _configuration;

    public ForgedDirectory(Prng random)
    {
        Random = random;
        Id = new(new string('s', random.OneOf(1, Limits.ServerIdBytesMax)));
        _configuration = ConfigurationWith(Id, Disk);
        BeginSegment();
        Cluster = new(5, 6);
        HardState = new(new(2), random.OneOf(Id, default));
        byte[] vote = Encoding.UTF8.GetBytes(HardState.Vote.ToString());
        Batch("", (byte)(HasCluster | HasHardState), 5UL, 6UL, 2UL, (ushort)vote.Length, vote);
        Append(2, EntryKind.Configuration, _configuration);
        Grow(2);
        if (random.Chance(1, 2))
        {
            BeginSegment();
        }

        Grow(2);
    }

    public static ServerAddress Address => new("own:4647");

    public Prng Random { get; }

    public SortedDictionary<FileId, byte[]> Files { get; } = [];

    public ServerId Id { get; }

    public DiskId Disk { get; } = new(3, 4);

    public ClusterId Cluster { get; }

    public HardState HardState { get; }

    /// <summary>The position before the first entry.</summary>
    public LogPosition Start { get; private set; }

    /// <summary>The entries, each with the place of its frame and the command in it.</summary>
    public List<(LogEntry Entry, LogDamage Place, ClusterCommand? Command)> Entries { get; } = [];

    public LogPosition Last => Entries is [.., var last] ? new(last.Entry.Index, last.Entry.Term) : Start;

    /// <summary>The end of the snapshot, and whether that is a stub.</summary>
    public (LogIndex Index, bool IsStub) Snapshot { get; private set; }

    /// <summary>The number of the last segment.</summary>
    public ulong Number { get; private set; }

    public FileId File => LogFormat.NameOf(Number);

    /// <summary>The offset of the next frame.</summary>
    public int At { get; private set; }

    /// <summary>The ordinal of the next frame.</summary>
    public ulong Ordinal { get; private set; } = 1;

    /// <summary>Encodes a configuration of a server at <see cref="Address"/> and another one.</summary>
    public static ReadOnlyMemory<byte> ConfigurationWith(ServerId id, DiskId disk) => WireCodec.Configurations.Encode(new(
    [
        new(id, Address, disk, Suffrage.Voter, new(1)),
        new(new ServerId("z"), new("z:4647"), new(7, 8), Suffrage.Voter, new(1)),
    ]));

    /// <summary>Appends a few valid entries of a term, each in a batch.</summary>
    public void Grow(ulong term)
    {
        for (int left = Random.Within(2, 3); left > 0; left--)
        {
            CommandId id = new(new ServerId("z"), 1, Ordinal);
            ClusterCommand? command = Random.OneOf<ClusterCommand?>(
                null,
                new UserCommand(Random.Filler(Random.Within(0, 9))) { Id = id, Time = default },
                new TickCommand { Id = id, Time = default },
                new SetAutopilotCommand(AutopilotConfig.Default, null) { Id = id, Time = default });
            ReadOnlyMemory<byte> payload = command is null ? default : WireCodec.EncodeCommand(command);
            Append(term, command is null ? EntryKind.Noop : EntryKind.Command, payload);
            Entries[^1] = Entries[^1] with { Command = command };
        }
    }

    /// <summary>Appends a batch with one entry.</summary>
    public LogDamage Append(ulong term, EntryKind kind, ReadOnlyMemory<byte> payload)
    {
        LogIndex index = Last.Index.Next;
        LogDamage place = Batch($"entry {index}: ", HasEntries, 1, index, term, (byte)kind, payload.Length, payload.ToArray());
        Entries.Add((new(index, new(term), kind, payload), place, null));
        return place;
    }

    /// <summary>Appends a batch that drops the entries from an index on.</summary>
    public void Truncate(LogIndex from)
    {
        Batch("", HasTruncation, from);
        Entries.RemoveAll(one => one.Entry.Index >= from);
    }

    /// <summary>Notes that the log must be found to start after a position.</summary>
    public void StartAfter(LogPosition start)
    {
        Start = start;
        Entries.RemoveAll(one => one.Entry.Index <= start.Index);
    }

    /// <summary>Writes a batch of numbers, each as wide as its type, and arrays of bytes.</summary>
    public LogDamage Batch(string rule, params object[] parts) => Frame(rule, FrameKind.Batch, [.. parts.SelectMany(BytesOf)]);

    /// <summary>Writes a frame, which records that all earlier ones were synced.</summary>
    public LogDamage Frame(string rule, FrameKind kind, byte[] body, Func<FrameHeader, FrameHeader>? change = null)
    {
        LogDamage place = new(File, At, rule);
        Span<byte> frame = Files[File].AsSpan(At, LogFormat.FrameBytes(body.Length));
        body.CopyTo(frame[LogFormat.FrameHeaderBytes..]);
        FrameHeader header =
            new(kind, body.Length, Crc32C.Compute(frame[LogFormat.FrameHeaderBytes..]), Ordinal, Ordinal - 1, SegmentBytes);
        LogFormat.WriteFrameHeader(frame, change?.Invoke(header) ?? header, LogFormat.SaltOf(Disk, Number), At);
        At += frame.Length;
        if (kind != FrameKind.Continued)
        {
            Ordinal++;
        }

        return place;
    }

    /// <summary>Ends the last segment, and begins another.</summary>
    public LogDamage BeginSegment(string rule = "", Func<SegmentHeader, SegmentHeader>? change = null)
    {
        if (Number > 0)
        {
            Frame("", FrameKind.Continued, []);
        }

        Number++;
        At = LogFormat.SegmentHeaderBytes;
        SegmentHeader header = new(Number, Id, Disk, Ordinal, SegmentBytes, new(Cluster, HardState, Last));
        LogFormat.WriteSegmentHeader(Files[File] = new byte[SegmentBytes], change?.Invoke(header) ?? header);
        return new(File, 0, rule);
    }

    /// <summary>Deletes all segments but the last.</summary>
    public void DropEarlierSegments()
    {
        for (ulong number = 1; number < Number; number++)
        {
            Files.Remove(LogFormat.NameOf(number));
        }
    }

    /// <summary>Writes a snapshot with a valid manifest. Its last chunk is empty, full or in between.</summary>
    public FileId WriteSnapshot(LogPosition last, Func<SnapshotHeader, SnapshotHeader>? change = null)
    {
        Snapshot = (last.Index, Random.Chance(1, 2));
        byte[] prefix = SnapshotPrefix.Of(SnapshotMap.Encode(
            new SnapshotManifest(new(1), _configuration, null, default, default, default) { IsMetadataOnly = Snapshot.IsStub }));
        int padding = (2 * ChunkBytes) - (prefix.Length % ChunkBytes) + Random.OneOf(0, 0, 7);
        List<byte[]> chunks = [.. prefix.Concat(Random.Filler(padding)).Chunk(ChunkBytes)];
        return WriteSnapshot(last, chunks[^1].Length == ChunkBytes && Random.Chance(1, 2) ? [.. chunks, []] : chunks, change);
    }

    /// <summary>Writes a snapshot with any chunks.</summary>
    public FileId WriteSnapshot(LogPosition last, List<byte[]> chunks, Func<SnapshotHeader, SnapshotHeader>? change = null)
    {
        SnapshotHeader header = new(Id, Disk, new(new(9, 9), Cluster, last, ChunkBytes));
        List<byte> file = [.. SnapshotFormat.WriteHeader(change?.Invoke(header) ?? header)];
        for (int number = 0; number < chunks.Count; number++)
        {
            byte[] chunk = [.. new byte[SnapshotFormat.ChunkHeaderBytes], .. chunks[number]];
            SnapshotFormat.SealChunk(chunk, header.Snapshot.Id, (ulong)number, number == chunks.Count - 1);
            file.AddRange(chunk);
        }

        Files[SnapshotFormat.NameOf(last)] = [.. file];
        return SnapshotFormat.NameOf(last);
    }

    /// <summary>Overwrites a value in a file, and leaves the checksums as they are.</summary>
    public LogDamage Overwrite(string rule, FileId file, long place, int offset, object value)
    {
        BytesOf(value).CopyTo(Files[file], place + offset);
        return new(file, place, rule);
    }

    /// <summary>Overwrites a value in the header of a file, and corrects its checksum.</summary>
    public LogDamage Reseal(string rule, FileId file, int offset, object value)
    {
        Overwrite(rule, file, 0, offset, value);
        Overwrite(rule, file, 0, 12, 0);
        int bytes = file == File ? LogFormat.SegmentHeaderBytes : SnapshotFormat.HeaderBytes;
        return Overwrite(rule, file, 0, 12, Crc32C.Compute(Files[file].AsSpan(0, bytes)));
    }

    private static byte[] BytesOf(object value) => value switch
    {
        byte number => [number],
        ushort number => BitConverter.GetBytes(number),
        int number => BitConverter.GetBytes(number),
        uint number => BitConverter.GetBytes(number),
        ulong number => BitConverter.GetBytes(number),
        LogIndex index => BitConverter.GetBytes(index.Value),
        _ => (byte[])value,
    };
}
