using RaftSim.Storage;
using static RaftSim.Simulation.Tests.Scripts.ForgedDirectory;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Folders that break one rule of docs/internals/STORAGE.md, or only just keep it. No crash or flipped bit produces most of them,
/// because their checksums are right. A forgery returns the place that a refusal must name, and a part of its text.
/// </summary>
internal static class Forgeries
{
    private const int SecondChunk = SnapshotFormat.HeaderBytes + SnapshotFormat.ChunkHeaderBytes + ChunkBytes;
    private const string BadLength = "the length of the batch does not match its parts";
    private const byte Noop = 0;

    private static Func<ForgedDirectory, LogDamage>[] OfBatches =>
    [
        static f => f.Batch("parts that this program does not know", (byte)128),
        static f => f.Batch("term 1 comes after term 2", HasHardState, 1UL, (ushort)0),
        static f => f.Batch("cannot be truncated at 0", HasTruncation, 0UL),
        static f => f.Batch($"cannot be truncated at {f.Last.Index + 2}", HasTruncation, f.Last.Index + 2),
        static f => f.Batch("cannot be truncated at 20", (byte)(HasRestart | HasTruncation), 20UL, 2UL, 20UL),
        static f => f.Batch("holds -1 entries", HasEntries, -1, f.Last.Index.Next),
        static f => f.Batch($"follows entry {f.Last.Index}", HasEntries, 1, f.Last.Index + 2, 2UL, Noop, 0),
        static f => f.Batch("has the unknown kind 3", HasEntries, 1, f.Last.Index.Next, 2UL, (byte)3, 0),
        static f => f.Batch("longer than their batch", HasEntries, 2, f.Last.Index.Next, 2UL, Noop, 1, Noop),
        static f => f.Batch(BadLength, HasEntries, 1_000, f.Last.Index.Next),
        static f => f.Batch(BadLength, HasEntries, 1, f.Last.Index.Next, 2UL, Noop, -1),
        static f => f.Batch(BadLength, HasHardState, 2UL, (ushort)1),
        static f => f.Batch(BadLength, HasHardState, 2UL, (ushort)0, Noop),
    ];

    private static Func<ForgedDirectory, LogDamage>[] OfFrames =>
    [
        static f => Proven(f, f.Frame("found frame 1 ", FrameKind.Mark, [], static head => head with { Ordinal = 1 })),
        static f => Proven(f, f.Frame("of kind 4", (FrameKind)4, [])),
        static f => Proven(f, f.Frame("do not fit", FrameKind.Batch, [0], static head => head with { BodyLength = -1 })),
        static f => Proven(f, f.Frame("do not fit", FrameKind.Batch, [0], static head => head with { BodyLength = 4_000 })),
        static f => Proven(f, f.Frame("frame body", FrameKind.Batch, [0], static head => head with { BodyChecksum = 1 })),
        static f => Proven(f, f.Overwrite("frame header", f.File, f.Batch("", Noop).Offset, 41, (byte)1)),
        static f => Proven(f, f.Overwrite("there are only zeros", f.File, f.Batch("", Noop).Offset, 0, new byte[56])),
        static f => Cut(f, "the file ends here", f.File, SegmentBytes - 1) with { Offset = SegmentBytes - 1 },
    ];

    private static Func<ForgedDirectory, LogDamage>[] OfSegments =>
    [
        static f => f.BeginSegment("the file was renamed", static head => head with { Number = 9 }),
        static f => f.BeginSegment("belongs to server other", static head => head with { Id = new ServerId("other") }),
        static f => f.BeginSegment("the segment belongs to", static head => head with { Disk = new(1, 1) }),
        static f => f.BeginSegment("continues a log that ends at 0", static head => head with { LogCheckpoint = default }),
        static f => new LogDamage(f.File, f.At, "") with
        {
            Rule = f.BeginSegment("the frames end", static head => head with { FirstOrdinal = 99 }).Rule,
        },
        static f => f.Reseal("format version 3 is not supported", f.File, 8, 3),
        static f => f.Reseal("is longer than 256 bytes", f.File, 96, (ushort)257),
        static f => f.Reseal("is longer than 256 bytes", f.File, 98, (ushort)257),
        static f => f.Overwrite("not the header of a log segment", f.File, 0, 0, Noop),
        static f => f.Overwrite("the checksum of the segment header", f.File, 0, 1_023, (byte)1),
        static f => Cut(f, "ends inside its header", f.File, LogFormat.SegmentHeaderBytes - 1),
        static f => Lose(f, f.BeginSegment("says it exists")),
        LoseMiddle,
    ];

    private static Func<ForgedDirectory, LogDamage>[] OfSnapshots =>
    [
        static f => new(f.WriteSnapshot(f.Last, static head => head with { Server = new ServerId("other") }), 0, "other"),
        static f => new(f.WriteSnapshot(f.Last, static head => head with { Disk = new(1, 1) }), 0, "the snapshot belongs to"),
        static f => f.Reseal("the file was renamed", f.WriteSnapshot(f.Last), 64, 1UL),
        static f => f.Reseal("chunks of 63 bytes", f.WriteSnapshot(f.Last), 80, 63),
        static f => f.Reseal("a server id of 257 bytes", f.WriteSnapshot(f.Last), 84, 257),
        static f => f.Overwrite("the checksum of the snapshot header", f.WriteSnapshot(f.Last), 0, 511, (byte)1),
        static f => f.Overwrite("chunk 1 does not begin here", f.WriteSnapshot(f.Last), SecondChunk, 0, Noop),
        static f => f.Overwrite("chunk 1 cannot have -1 bytes", f.WriteSnapshot(f.Last), SecondChunk, 8, -1),
        static f => f.Overwrite("chunk 1 cannot have 63 bytes", f.WriteSnapshot(f.Last), SecondChunk, 8, 63),
        static f => f.Overwrite("the checksum of chunk 1", f.WriteSnapshot(f.Last), SecondChunk, 15, (byte)1),
        static f => Cut(f, "chunk 1 does not begin", f.WriteSnapshot(f.Last), SecondChunk + 15) with { Offset = SecondChunk },
        static f => Cut(f, "chunk 1 cannot have 64", f.WriteSnapshot(f.Last), SecondChunk + 79) with { Offset = SecondChunk },
        static f => LoseLog(f, new(f.WriteSnapshot(f.Last), 0, "there is a snapshot, but no log")),
    ];

    // A server finds these only when it uses the content.
    private static Func<ForgedDirectory, LogDamage>[] OfContents =>
    [
        static f => Followed(f, f.Append(1, EntryKind.Noop, default)),
        static f => Followed(f, f.Append(2, EntryKind.Command, new byte[] { 255 })),
        static f => Followed(f, f.Append(2, EntryKind.Configuration, new byte[] { 255 })),
        static f => new(f.WriteSnapshot(f.Last, [[1, 0, 0, 0]]), SnapshotFormat.HeaderBytes, "ends inside its manifest"),
        static f => new(f.WriteSnapshot(f.Last, [[255, 255, 255, 255]]), SnapshotFormat.HeaderBytes, "cannot have -1 bytes"),
        static f => new(f.WriteSnapshot(f.Last, [[1, 0, 0, 4, 0]]), SnapshotFormat.HeaderBytes, "cannot have 67108865 bytes"),
        static f => LoseLogStart(f, "there is no snapshot", null),
        static f => LoseLogStart(f, "the snapshot ends at index 2", new(new(2), new(2))),
    ];

    private static Action<ForgedDirectory>[] Valid =>
    [
        static f => f.Batch("", HasEntries, 0, f.Last.Index.Next),
        static f => f.Truncate(f.Random.Within(new(2), f.Last.Index.Next)),
        static f => Replace(f, f.Random.Within(new(2), f.Last.Index)),
        static f => f.WriteSnapshot(new(f.Random.Within(new(1), f.Last.Index), new(2))),
        static f => f.Files[new FileId($"log-{f.Number + 9:X15}A.seg")] = f.Files[new FileId("snapshot-notes.snap")] = [1],
        static f => f.Files[new FileId(SnapshotFormat.NameOf(f.Last).Name.Replace("-0", "-A", StringComparison.Ordinal))] = [1],
        static f => Cut(f, "", f.BeginSegment("", static head => head with { AllocatedTo = 1_024 }).File, 1_024),
        FillSegment, Restart, ReplaceDeleted,
    ];

    /// <summary>Lets a server and the tool read every kind of forgery.</summary>
    public static void Run(Prng random)
    {
        foreach (Func<ForgedDirectory, LogDamage> forge in OfBatches.Concat(OfFrames).Concat(OfSegments).Concat(OfSnapshots))
        {
            ForgedDirectory directory = new(random);
            new ForgeryAssertions(directory).RequireRefusal(forge(directory), isAtStart: true);
        }

        foreach (Func<ForgedDirectory, LogDamage> forge in OfContents)
        {
            ForgedDirectory directory = new(random);
            new ForgeryAssertions(directory).RequireRefusal(forge(directory), isAtStart: false);
        }

        foreach (Action<ForgedDirectory> forge in Valid)
        {
            ForgedDirectory directory = new(random);
            forge(directory);
            new ForgeryAssertions(directory).RequireAcceptance();
        }

        new ForgeryAssertions(new(random)).RequireTornEnd();
        new ForgeryAssertions(new(random)).RequireReadErrors();
        new ForgeryAssertions(new(random)).RequireOwnRecovery();
    }

    // Without a later frame, the corruption would count as a torn tail.
    private static LogDamage Proven(ForgedDirectory directory, LogDamage corruption)
    {
        LogDamage mark = directory.Frame("", FrameKind.Mark, []);
        return corruption with
        {
            Rule = $"{corruption.Rule}…offset {mark.Offset} records that everything up to {directory.Ordinal - 2} ",
        };
    }

    private static LogDamage Followed(ForgedDirectory directory, LogDamage corruption)
    {
        directory.Append(0, EntryKind.Noop, default);
        return corruption;
    }

    private static LogDamage Cut(ForgedDirectory directory, string rule, FileId file, int length)
    {
        directory.Files[file] = directory.Files[file][..length];
        return new(file, 0, rule);
    }

    private static LogDamage Lose(ForgedDirectory directory, LogDamage lost)
    {
        directory.Files.Remove(lost.File);
        return lost;
    }

    private static LogDamage LoseLog(ForgedDirectory directory, LogDamage corruption)
    {
        directory.DropEarlierSegments();
        directory.Files.Remove(directory.File);
        return corruption;
    }

    private static LogDamage LoseMiddle(ForgedDirectory directory)
    {
        LogDamage lost = directory.BeginSegment("is missing, but there is");
        directory.BeginSegment();
        return Lose(directory, lost);
    }

    private static LogDamage LoseLogStart(ForgedDirectory directory, string rule, LogPosition? snapshot)
    {
        if (snapshot is { } last)
        {
            directory.WriteSnapshot(last);
        }

        LogDamage first = directory.BeginSegment($"the log begins after index {directory.Last.Index}, but {rule}");
        directory.DropEarlierSegments();
        return first;
    }

    private static void Replace(ForgedDirectory directory, LogIndex from)
    {
        directory.Truncate(from);
        directory.Grow(3);
    }

    // The last frame ends with the file.
    private static void FillSegment(ForgedDirectory directory)
    {
        const int batchBytes = LogFormat.FrameHeaderBytes + 26;
        directory.Append(2, EntryKind.Noop, directory.Random.Filler(SegmentBytes - directory.At - batchBytes));
    }

    private static void Restart(ForgedDirectory directory)
    {
        directory.Batch("", (byte)(HasRestart | HasTruncation), 20UL, 2UL, 21UL);
        directory.StartAfter(new(new(20), new(2)));
        directory.WriteSnapshot(directory.Start);
        directory.Grow(3);
    }

    // The log then starts after the first entry that has replaced those of the deleted segment.
    private static void ReplaceDeleted(ForgedDirectory directory)
    {
        LogIndex from = directory.Random.Within(directory.Last.Index.Previous, directory.Last.Index);
        directory.BeginSegment();
        directory.DropEarlierSegments();
        Replace(directory, from);
        directory.StartAfter(new(from, new(3)));
        directory.WriteSnapshot(directory.Start);
    }
}
