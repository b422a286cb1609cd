using System.Buffers.Binary;
using System.Globalization;
using System.Numerics;
using RaftSim.Simulation.Ending;
using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Storage;

/// <summary>
/// Reads a data directory as docs/internals/STORAGE.md describes it. A server's writer and reader share code, so they would agree
/// on a wrong checksum or name, but the next release would not. The tool that inspects directories must count the same.
/// </summary>
internal static class StoredFormat
{
    private const int SegmentHead = 1_024;
    private const int FrameHead = 48;
    private const int SnapshotHead = 512;
    private const int ChunkHead = 16;
    private const byte Batch = 1;
    private const byte Continued = 3;

    /// <summary>Returns the last index before a segment.</summary>
    public static LogIndex IndexBefore(ReadOnlySpan<byte> segment) => new(Long(segment, 80));

    /// <summary>Requires the format of a whole directory. Returns whether a mark proves its last batch to be synced.</summary>
    public static bool Read(SimServer server)
    {
        DataDirectoryCopy directory = DataDirectoryCopy.Of(server);
        List<(FileId File, long Bytes, ulong First, ulong Count, long End)> segments = [];
        (FileId? File, ulong? Chunks, long? Bytes) snapshot = default;
        Frames? last = null;
        foreach ((FileId file, byte[] bytes) in NonEmpty(directory.Files))
        {
            if (file.Name.EndsWith(".seg", StringComparison.Ordinal))
            {
                string name = string.Create(CultureInfo.InvariantCulture, $"log-{Long(bytes, 16):x16}.seg");
                bool isRight = IsHead(bytes.AsSpan(0, SegmentHead), "RTSIMLOG"u8)
                    && string.Equals(file.Name, name, StringComparison.Ordinal);
                Assert.True(isRight, $"{file} has a wrong header");
                ulong first = Long(bytes, 40);
                Assert.True(last is null || last.Next == first, $"frames before {file} cannot be read");
                last = ReadFrames(bytes);
                segments.Add((file, bytes.Length, first, last.Next - first + (last.IsContinued ? 1u : 0), last.End));
            }
            else if (!IsUnfinished(file))
            {
                Assert.True(IsSnapshot(file, bytes, out ulong chunks), $"{file} is no snapshot of that name");
                snapshot = (file, chunks, bytes.Length - SnapshotHead - ((long)chunks * ChunkHead));
            }
        }

        Assert.True(last is { IsClean: true }, "the log ends with something other than frames and zeros");
        LogReading tool = directory.Inspect();
        Assert.Equal(segments, tool.Segments.Select(static one => (one.File, one.Bytes, one.FirstOrdinal, one.Frames, one.End)));
        Assert.Equal((last.Next - 1, last.Synced, 0L), (tool.Frames, tool.SyncedThrough, tool.Segments[^1].Rest));
        Assert.Equal(snapshot, (tool.Snapshot?.File, tool.Snapshot?.Chunks, tool.Snapshot?.Bytes));
        Assert.Equal(directory.Files.Keys.Where(IsUnfinished), tool.Unfinished);
        return last.Synced >= last.LastBatch;
    }

    private static Frames ReadFrames(ReadOnlySpan<byte> segment)
    {
        uint salt = Checksum(segment[16..24], Checksum(segment[24..40]));
        ulong ordinal = Long(segment, 40);
        ulong batch = 0;
        ulong synced = ordinal - 1;
        int at = SegmentHead;
        while (IsFrame(segment, at, salt, ordinal) && segment[at + 40] != Continued)
        {
            synced = Long(segment, at + 24);
            batch = segment[at + 40] == Batch ? ordinal : batch;
            ordinal++;
            at += FrameHead + Padded(Word(segment, at + 12));
        }

        return new Frames(
            ordinal, batch, synced, at, IsFrame(segment, at, salt, ordinal),
            !segment[at..].ContainsAnyExcept((byte)0));
    }

    private static bool IsUnfinished(FileId file) => file.Name.EndsWith(".tmp", StringComparison.Ordinal);

    private static bool IsFrame(ReadOnlySpan<byte> segment, int at, uint salt, ulong ordinal)
    {
        ReadOnlySpan<byte> frame = segment[at..];
        return frame.Length >= FrameHead && frame.StartsWith("RSF1"u8)
            && Word(frame, 4) == Checksum(frame[8..FrameHead], Checksum((ulong)at, salt))
            && Word(frame, 8) == Checksum(frame.Slice(FrameHead, Padded(Word(frame, 12))))
            && Long(frame, 16) == ordinal && Long(frame, 24) < ordinal && Long(frame, 32) <= (ulong)segment.Length
            && !frame[41..FrameHead].ContainsAnyExcept((byte)0);
    }

    private static bool IsSnapshot(FileId file, ReadOnlySpan<byte> bytes, out ulong chunks)
    {
        string name = string.Create(CultureInfo.InvariantCulture, $"snapshot-{Long(bytes, 64):x16}-{Long(bytes, 72):x16}.snap");
        bool isRight = IsHead(bytes[..SnapshotHead], "RTSIMSNP"u8) && string.Equals(file.Name, name, StringComparison.Ordinal);
        ReadOnlySpan<byte> rest = bytes[SnapshotHead..];
        for (chunks = 0; isRight && !rest.IsEmpty; chunks++)
        {
            ReadOnlySpan<byte> chunk = rest[..Math.Min(rest.Length, ChunkHead + (int)Word(bytes, 80))];
            rest = rest[chunk.Length..];
            isRight = chunk.StartsWith("RSC1"u8)
                && Word(chunk, 4) == Checksum(chunk[8..], Checksum(chunks, Checksum(bytes[32..48])))
                && Word(chunk, 8) == chunk.Length - ChunkHead && Word(chunk, 12) == (rest.IsEmpty ? 1 : 0);
        }

        return isRight;
    }

    private static bool IsHead(ReadOnlySpan<byte> head, ReadOnlySpan<byte> magic) => head.StartsWith(magic) && Word(head, 8) == 2
        && Word(head, 12) == Checksum(head[16..], Checksum([0, 0, 0, 0], Checksum(head[..12])));

    private static uint Checksum(ReadOnlySpan<byte> bytes, uint start = 0)
    {
        uint sum = ~start;
        for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..])
        {
            sum = BitOperations.Crc32C(sum, Long(bytes, 0));
        }

        foreach (byte one in bytes)
        {
            sum = BitOperations.Crc32C(sum, one);
        }

        return ~sum;
    }

    private static uint Checksum(ulong number, uint start) => ~BitOperations.Crc32C(~start, number);

    private static int Padded(uint length) => (int)((length + 7) / 8 * 8);

    private static uint Word(ReadOnlySpan<byte> bytes, int at) => BinaryPrimitives.ReadUInt32LittleEndian(bytes[at..]);

    private static ulong Long(ReadOnlySpan<byte> bytes, int at) => BinaryPrimitives.ReadUInt64LittleEndian(bytes[at..]);

    /// <summary>The valid batches and marks of a segment.</summary>
    /// <param name="Next">The ordinal after the last one.</param>
    /// <param name="LastBatch">The ordinal of the last batch; 0 for none.</param>
    /// <param name="Synced">The ordinal up to which the last one says that the log was synced.</param>
    /// <param name="End">The offset after it.</param>
    /// <param name="IsContinued">Whether a continued frame follows.</param>
    /// <param name="IsClean">Whether only zeros follow.</param>
    private sealed record Frames(
        ulong Next, ulong LastBatch, ulong Synced, int End, bool IsContinued, bool IsClean);
}
