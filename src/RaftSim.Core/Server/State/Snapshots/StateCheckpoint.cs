using System.Buffers.Binary;
using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.Server;

/// <summary>
/// What a server needs, besides the client sessions and idempotency keys, to continue from an on-disk state. The format is in
/// docs/internals/STORAGE.md.
/// </summary>
/// <param name="Disk">The data directory that the state belongs to.</param>
/// <param name="Cluster">Its cluster.</param>
/// <param name="Last">The last entry that the state includes.</param>
/// <param name="Manifest">The built-in replicated state after that entry.</param>
internal sealed record StateCheckpoint(DiskId Disk, ClusterId Cluster, LogPosition Last, SnapshotManifest Manifest)
{
    private const int HeaderBytes = 72;
    private const int BodyChecksumOffset = 64;
    private const uint Version = 1;

    /// <summary>Describes the state to the consensus module, which treats it as a snapshot.</summary>
    public SnapshotHandle Handle => new(Last, Manifest.ConfigurationIndex, Manifest.Configuration, Length: 0);

    /// <summary>The last index plus the restore index offset, as the state machine sees it.</summary>
    public LogIndex LastClientIndex => Last.Index + Manifest.RestoreIndexOffset;

    /// <summary>The running checksum of the results that led to the state.</summary>
    public RunningChecksum Checksum => Manifest.Checksum ?? RunningChecksum.NotStarted(Last.Index);

    private static ulong Magic => BinaryPrimitives.ReadUInt64LittleEndian("RTSIMCKP"u8);

    /// <summary>
    /// Decodes a checkpoint, and adds its keys to an empty table. Otherwise returns <see langword="null"/> and the error.
    /// </summary>
    public static StateCheckpoint? TryDecode(
        ReadOnlyMemory<byte> bytes, out List<StoredSession> sessions, out string decodeError, KeyTable? keys = null)
    {
        sessions = [];
        decodeError = "";
        try
        {
            return Decode(bytes, sessions, keys ?? new());
        }
        catch (InvariantException e)
        {
            decodeError = $"its checkpoint is corrupt: {e.Message}";
            return null;
        }
    }

    private static StateCheckpoint Decode(ReadOnlyMemory<byte> bytes, List<StoredSession> sessions, KeyTable keys)
    {
        ReadOnlySpan<byte> all = bytes.Span;
        if (FileHeader.Check(all, HeaderBytes, Magic, Version, "checkpoint") is { } error)
        {
            throw new InvariantException(error);
        }

        if (BinaryPrimitives.ReadUInt32LittleEndian(all[BodyChecksumOffset..]) != Crc32C.Compute(all[HeaderBytes..]))
        {
            throw new InvariantException("the checksum of the checkpoint does not match");
        }

        ReadOnlyMemory<byte> rest = bytes[HeaderBytes..];
        SnapshotManifest manifest = SnapshotMap.Decode(TakePart(ref rest));
        while (TakePart(ref rest) is { IsEmpty: false } part)
        {
            if (KeyBlocks.IsBlock(part.Span))
            {
                KeyBlocks.Decode(part.Span, keys);
            }
            else
            {
                sessions.Add(SessionMap.Decode(part));
            }
        }

        return new(
            new(ReadField(all, 0), ReadField(all, 1)),
            new(ReadField(all, 2), ReadField(all, 3)),
            new(new(ReadField(all, 4)), new(ReadField(all, 5))),
            manifest);
    }

    /// <summary>Returns the bytes that the state machine stores.</summary>
    public byte[] Encode(IEnumerable<StoredSession> sessions, KeyTable keys)
    {
        ReadOnlyMemory<byte>[] parts =
            [SnapshotPrefix.Of(SnapshotMap.Encode(Manifest)), .. SessionContent.PartsOf(sessions, keys.Capture())];
        byte[] bytes = new byte[HeaderBytes + parts.Sum(static part => part.Length)];
        Memory<byte> rest = bytes.AsMemory(HeaderBytes);
        foreach (ReadOnlyMemory<byte> part in parts)
        {
            part.CopyTo(rest);
            rest = rest[part.Length..];
        }

        ReadOnlySpan<ulong> fields = [Disk.High, Disk.Low, Cluster.High, Cluster.Low, Last.Index.Value, Last.Term.Value];
        for (int i = 0; i < fields.Length; i++)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(OffsetOf(i)), fields[i]);
        }

        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(BodyChecksumOffset), Crc32C.Compute(bytes.AsSpan(HeaderBytes)));
        FileHeader.Seal(bytes.AsSpan(0, HeaderBytes), Magic, Version);
        return bytes;
    }

    private static int OffsetOf(int fieldIndex) => 16 + (fieldIndex * sizeof(ulong));

    private static ulong ReadField(ReadOnlySpan<byte> header, int fieldIndex) =>
        BinaryPrimitives.ReadUInt64LittleEndian(header[OffsetOf(fieldIndex)..]);

    private static ReadOnlyMemory<byte> TakePart(ref ReadOnlyMemory<byte> rest)
    {
        SnapshotPrefix part = new("part", rest.Length);
        rest = rest[part.Consume(rest.Span)..];
        return part.IsComplete ? part.Bytes : throw new InvariantException("the checkpoint ends too early");
    }
}
