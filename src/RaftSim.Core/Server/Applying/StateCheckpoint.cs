using System.Buffers;
using System.Buffers.Binary;
using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.Server;

/// <summary>
/// What a server needs, besides the client sessions, to continue from an on-disk state. The format is in docs/STORAGE.md.
/// </summary>
/// <param name="Disk">The data directory that the state belongs to.</param>
/// <param name="Cluster">Its cluster.</param>
/// <param name="Last">The last entry that the state includes.</param>
/// <param name="Manifest">The built-in replicated state after that entry.</param>
internal sealed record StateCheckpoint(DiskId Disk, ClusterId Cluster, LogPosition Last, SnapshotManifest Manifest)
{
    private const int HeadBytes = 72;
    private const int BodyChecksumOffset = 64;
    private const uint Version = 1;

    /// <summary>Describes the state to the consensus module, which treats it as a snapshot.</summary>
    public SnapshotHandle Handle => new(Last, Manifest.ConfigurationIndex, Manifest.Configuration, Length: 0);

    /// <summary>The last index plus the index shift, as the state machine sees it.</summary>
    public LogIndex ShownIndex => Last.Index + Manifest.IndexShift;

    /// <summary>The running checksum of the results that led to the state.</summary>
    public RunningChecksum Checksum => Manifest.Checksum ?? RunningChecksum.NotBegun(Last.Index);

    private static ulong Magic => BinaryPrimitives.ReadUInt64LittleEndian("RTSIMCKP"u8);

    /// <summary>Decodes a checkpoint, or returns <see langword="null"/> and the validation error.</summary>
    public static StateCheckpoint? TryDecode(ReadOnlyMemory<byte> bytes, out List<Session> sessions, out string problem)
    {
        (sessions, problem) = ([], "");
        try
        {
            return Decode(bytes, sessions);
        }
        catch (InvariantException e)
        {
            problem = $"its checkpoint is corrupt: {e.Message}";
            return null;
        }
    }

    private static StateCheckpoint Decode(ReadOnlyMemory<byte> bytes, List<Session> sessions)
    {
        ReadOnlySpan<byte> all = bytes.Span;
        if (FileHead.Check(all, HeadBytes, Magic, Version, "checkpoint") is { } broken)
        {
            throw new InvariantException(broken);
        }

        if (BinaryPrimitives.ReadUInt32LittleEndian(all[BodyChecksumOffset..]) != Crc32C.Compute(all[HeadBytes..]))
        {
            throw new InvariantException("the checksum of the checkpoint does not match");
        }

        ReadOnlyMemory<byte> rest = bytes[HeadBytes..];
        SnapshotManifest manifest = SnapshotMap.Decode(TakePart(ref rest));
        while (TakePart(ref rest) is { IsEmpty: false } session)
        {
            sessions.Add(SessionMap.Decode(session));
        }

        return new(
            new(Number(all, 0), Number(all, 1)),
            new(Number(all, 2), Number(all, 3)),
            new(new(Number(all, 4)), new(Number(all, 5))),
            manifest);
    }

    /// <summary>Returns the bytes that the state machine stores.</summary>
    public byte[] Encode(IEnumerable<Session> sessions)
    {
        ArrayBufferWriter<byte> writer = new();
        writer.Write(new byte[HeadBytes]);
        writer.Write(SnapshotPrefix.Of(SnapshotMap.Encode(Manifest)));
        foreach (Session? session in sessions.Append(null))
        {
            writer.Write(SessionContent.Of(session).Span);
        }

        byte[] bytes = writer.WrittenSpan.ToArray();
        ReadOnlySpan<ulong> numbers = [Disk.High, Disk.Low, Cluster.High, Cluster.Low, Last.Index.Value, Last.Term.Value];
        for (int i = 0; i < numbers.Length; i++)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(OffsetOf(i)), numbers[i]);
        }

        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(BodyChecksumOffset), Crc32C.Compute(bytes.AsSpan(HeadBytes)));
        FileHead.Seal(bytes.AsSpan(0, HeadBytes), Magic, Version);
        return bytes;
    }

    private static int OffsetOf(int number) => 16 + (number * sizeof(ulong));

    private static ulong Number(ReadOnlySpan<byte> head, int number) =>
        BinaryPrimitives.ReadUInt64LittleEndian(head[OffsetOf(number)..]);

    private static ReadOnlyMemory<byte> TakePart(ref ReadOnlyMemory<byte> rest)
    {
        SnapshotPrefix part = new("part", rest.Length);
        rest = rest[part.Consume(rest.Span)..];
        return part.IsWhole ? part.Bytes : throw new InvariantException("the checkpoint ends too early");
    }
}
