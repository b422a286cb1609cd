using System.Buffers.Binary;
using System.Globalization;
using System.Numerics;
using RaftSim.Simulation.Damage;
using RaftSim.Storage;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Reads a data folder as docs/STORAGE.md describes it. A server's writer and reader share code, so they would agree on a wrong
/// checksum or name, but the next release would not. The tool that inspects folders must count the same.
/// </summary>
internal sealed class StoredFormat(SimWorld world) : IFinalCheck
{
    private const int SegmentHead = 1_024;
    private const int FrameHead = 48;
    private const int SnapshotHead = 512;
    private const int ChunkHead = 16;
    private const byte Batch = 1;
    private const byte Continued = 3;

    /// <inheritdoc/>
    public string Name => "stored-format";

    /// <inheritdoc/>
    public bool? HasJudged { get; private set; } = false;

    /// <summary>Returns the last index before a segment.</summary>
    public static LogIndex IndexBefore(ReadOnlySpan<byte> segment) => new(Long(segment, 80));

    /// <summary>Returns the length of a segment up to the last frame, if that proves all batches to be synced.</summary>
    public static int ProvenLength(ReadOnlySpan<byte> segment) =>
        ReadFrames(segment) is var frames && frames.Synced >= frames.LastBatch ? frames.LastAt : SegmentHead;

    /// <summary>Reads the folder of one server of a world that is at rest, unless a disk was damaged.</summary>
    public void Finish()
    {
        SimServer server = world.At((int)(world.Seed % (ulong)world.ServerCount));
        if (!server.IsObserved || !server.IsUp || server.Doom != PendingDiskLoss.None || world.Faults[FaultKind.BitRot] > 0)
        {
            return;
        }

        HasJudged = true;
        Frames last = Read(server);

        // A mark must leave room for the frame that ends the segment.
        if (last.Synced < last.LastBatch && (ulong)last.End + (2 * FrameHead) <= last.Filled)
        {
            world.RunFor(server.Options.AnnounceInterval * 2);
            Require(server, !server.IsUp || Read(server) != last, "the idle log has no mark after its last batch");
        }
    }

    // Returns the frames of the last segment.
    private Frames Read(SimServer server)
    {
        FolderContent folder = FolderContent.Of(server);
        List<(FileId File, long Bytes, ulong First, ulong Count, long End)> segments = [];
        (FileId? File, ulong? Chunks, long? Bytes) snapshot = default;
        Frames? last = null;
        foreach ((FileId file, byte[] bytes) in folder.Files)
        {
            if (file.Name.EndsWith(".seg", StringComparison.Ordinal))
            {
                string name = string.Create(CultureInfo.InvariantCulture, $"log-{Long(bytes, 16):x16}.seg");
                bool isRight = IsHead(bytes.AsSpan(0, SegmentHead), "RTSIMLOG"u8)
                    && string.Equals(file.Name, name, StringComparison.Ordinal);
                Require(server, isRight, $"{file} has a wrong header");
                ulong first = Long(bytes, 40);
                Require(server, last is null || last.Next == first, $"frames before {file} cannot be read");
                last = ReadFrames(bytes);
                segments.Add((file, bytes.Length, first, last.Next - first + (last.IsContinued ? 1u : 0), last.End));
            }
            else if (!IsUnfinished(file))
            {
                Require(server, IsSnapshot(file, bytes, out ulong chunks), $"{file} is no snapshot of that name");
                snapshot = (file, chunks, bytes.Length - SnapshotHead - ((long)chunks * ChunkHead));
            }
        }

        Require(server, last is { IsClean: true }, "the log ends with something other than frames and zeros");
        LogReading tool = folder.Inspect();
        RequireShown(server, "segments", segments,
            [.. tool.Segments.Select(static one => (one.File, one.Bytes, one.FirstOrdinal, one.Frames, one.End))]);
        RequireShown(server, "frames", [(last!.Next - 1, last.Synced, 0L)],
            [(tool.Frames, tool.SyncedThrough, tool.Segments[^1].Rest)]);
        RequireShown(server, "snapshot", [snapshot], [(tool.Snapshot?.File, tool.Snapshot?.Chunks, tool.Snapshot?.Bytes)]);
        RequireShown(server, "unfinished files", [.. folder.Files.Keys.Where(IsUnfinished)], tool.Unfinished);
        return last;
    }

    private static Frames ReadFrames(ReadOnlySpan<byte> segment)
    {
        uint salt = Checksum(segment[16..24], Checksum(segment[24..40]));
        ulong ordinal = Long(segment, 40);
        (ulong batch, ulong synced, ulong filled) = (0, ordinal - 1, 0);
        (int at, int lastAt) = (SegmentHead, SegmentHead);
        while (IsFrame(segment, at, salt, ordinal) && segment[at + 40] != Continued)
        {
            (synced, filled, lastAt) = (Long(segment, at + 24), Long(segment, at + 32), at);
            batch = segment[at + 40] == Batch ? ordinal : batch;
            ordinal++;
            at += FrameHead + Padded(Word(segment, at + 12));
        }

        return new Frames(
            ordinal, batch, synced, filled, lastAt, at, IsFrame(segment, at, salt, ordinal),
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

    private void RequireShown<T>(SimServer server, string what, IReadOnlyList<T> real, IReadOnlyList<T> shown) => Require(
        server, real.SequenceEqual(shown),
        $"the tool shows the {what} as {string.Join(' ', shown)}, and not as {string.Join(' ', real)}");

    private void Require(SimServer server, bool isSo, string otherwise)
    {
        if (!isSo)
        {
            world.Fail(Name, $"in the folder of server {server.Number}, {otherwise}");
        }
    }

    /// <summary>The valid batches and marks of a segment.</summary>
    /// <param name="Next">The ordinal after the last one.</param>
    /// <param name="LastBatch">The ordinal of the last batch; 0 for none.</param>
    /// <param name="Synced">The ordinal up to which the last one says that the log was synced.</param>
    /// <param name="Filled">The length that it says the file had.</param>
    /// <param name="LastAt">Its offset.</param>
    /// <param name="End">The offset after it.</param>
    /// <param name="IsContinued">Whether a continued frame follows.</param>
    /// <param name="IsClean">Whether only zeros follow.</param>
    private sealed record Frames(
        ulong Next, ulong LastBatch, ulong Synced, ulong Filled, int LastAt, int End, bool IsContinued, bool IsClean);
}
