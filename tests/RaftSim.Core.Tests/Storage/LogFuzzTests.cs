using System.Buffers.Binary;
using RaftSim.Server;
using RaftSim.Storage;

namespace RaftSim.Core.Tests.Storage;

/// <summary>Gives corrupt files to the reader of a data directory, with recomputed checksums.</summary>
public sealed class LogFuzzTests
{
    private static readonly FileId _segment = LogFormat.NameOf(1);

    private static readonly MemoryDisk _log = StoredLogs.Of(
        new(1, new ClusterId(7, 8), new HardState(new(2), StoredLogs.S1), null, StoredLogs.Entries(1, 2, "a", "b", "c")),
        new(2, null, null, new LogIndex(3), StoredLogs.Entries(3, 2, "d")));

    [Fact]
    public void Any_segment_gives_a_log_or_a_one_line_error()
    {
        byte[] segment = Content(_log, _segment, 1_536);
        new Fuzz(BytesPerByte: 20, FixedBytes: 512 << 10) { Count = 10_000, ErrorLengthMax = 1_500 }
            .Bytes([segment], static bytes => Read((_segment, Sealed(bytes))));
    }

    // The same for a snapshot. Its head can ask for one buffer of the largest chunk.
    [Fact]
    public void Any_snapshot_file_gives_a_log_or_a_one_line_error()
    {
        StoredSnapshot snapshot = new(new(1, 2), new(7, 8), new(new(3), new(2)), SnapshotFormat.ChunkBytesMin);
        byte[] chunk = [.. new byte[SnapshotFormat.ChunkHeaderBytes], .. SnapshotPrefix.Of("a manifest"u8), 0, 0, 0, 0];
        SnapshotFormat.SealChunk(chunk, snapshot.Id, 0, isLast: true);
        byte[] segment = Content(_log, _segment, 64 << 10);
        new Fuzz(BytesPerByte: 20, FixedBytes: SnapshotFormat.ChunkBytesMax + (1 << 20)) { Count = 3_000,
            ErrorLengthMax = 1_500 }.Bytes(
            [[.. SnapshotFormat.WriteHeader(new(StoredLogs.S1, StoredLogs.D1, snapshot)), .. chunk]],
            corrupt =>
            {
                byte[] file = SealedHead(corrupt, SnapshotFormat.HeaderBytes);
                if (file.Length >= SnapshotFormat.HeaderBytes + SnapshotFormat.ChunkHeaderBytes)
                {
                    SnapshotFormat.SealChunk(file.AsSpan(SnapshotFormat.HeaderBytes), snapshot.Id, 0, isLast: true);
                }

                return Read((_segment, segment), (SnapshotFormat.NameOf(snapshot.Last), file));
            });
    }

    private static byte[] Content(MemoryDisk disk, FileId file, int length)
    {
        byte[] bytes = new byte[length];
        StoredLogs.Do(disk, new(1, DiskOpKind.Read, file, Buffer: bytes));
        return bytes;
    }

    private static string? Read(params (FileId Name, byte[] Bytes)[] files)
    {
        MemoryDisk disk = new();
        foreach ((FileId name, byte[] bytes) in files)
        {
            StoredLogs.Do(disk, new(1, DiskOpKind.Create, name));
            StoredLogs.Do(disk, new(1, DiskOpKind.Write, name, Data: bytes));
        }

        // The line may name an id, which terminals and logs escape.
        return StoredLogs.Read(disk).Damage is { } corruption ? GoText.Quote(corruption.ToString()) : null;
    }

    private static byte[] SealedHead(byte[] corrupt, int headBytes)
    {
        byte[] file = [.. corrupt];
        if (file.Length >= headBytes)
        {
            Span<byte> head = file.AsSpan(0, headBytes);
            head[12..16].Clear();
            BinaryPrimitives.WriteUInt32LittleEndian(head[12..], Crc32C.Compute(head));
        }

        return file;
    }

    // The offsets are those of docs/internals/STORAGE.md. The file gets back the length that its head and frames record.
    private static byte[] Sealed(byte[] corrupt)
    {
        byte[] file = SealedHead(corrupt, LogFormat.SegmentHeaderBytes);
        Array.Resize(ref file, Math.Max(file.Length, 64 << 10));
        uint salt = LogFormat.SaltOf(StoredLogs.D1, 1);
        for (int at = LogFormat.SegmentHeaderBytes; at + LogFormat.FrameHeaderBytes <= corrupt.Length; at += 8)
        {
            Span<byte> frame = file.AsSpan(at);
            int length = BinaryPrimitives.ReadInt32LittleEndian(frame[12..]);
            if (frame.StartsWith("RSF1"u8))
            {
                int padded = (int)Math.Clamp((length + 7L) / 8 * 8, 0, frame.Length - LogFormat.FrameHeaderBytes);
                uint ofBody = Crc32C.Compute(frame.Slice(LogFormat.FrameHeaderBytes, padded));
                BinaryPrimitives.WriteUInt32LittleEndian(frame[8..], ofBody);
                byte[] covered = [.. BitConverter.GetBytes((long)at), .. frame[8..LogFormat.FrameHeaderBytes]];
                BinaryPrimitives.WriteUInt32LittleEndian(frame[4..], Crc32C.Compute(covered, salt));
            }
        }

        return file;
    }
}
