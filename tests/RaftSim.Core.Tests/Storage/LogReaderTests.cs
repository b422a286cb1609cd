using RaftSim.Storage;

namespace RaftSim.Core.Tests.Storage;

/// <summary>The reader of a stopped server's log recovers the same state as the server, and writes nothing.</summary>
public sealed class LogReaderTests
{
    private const string First = "log-0000000000000001.seg";
    private const string Second = "log-0000000000000002.seg";
    private const string Third = "log-0000000000000003.seg";

    [Fact]
    public void A_log_is_read_as_it_was_written()
    {
        MemoryDisk disk = StoredLogs.OfThreeSegments();

        LogReading reading = StoredLogs.Read(disk);

        Assert.Null(reading.Damage);
        Assert.Equal((StoredLogs.S1, StoredLogs.D1), (reading.Id, reading.Disk));
        Assert.Equal(new HardState(new(2), StoredLogs.S1), reading.State.HardState);
        Assert.Equal(10, reading.State.Entries.Count);
        Assert.Equal([First, Second, Third], reading.Segments.Select(segment => segment.File.Name));
        AssertEach(reading.Segments, segment => Assert.Equal((0L, ""), (segment.Rest, segment.RestRule)));

        // A batch and a mark each; two segments also record that the log continues.
        Assert.Equal((18UL, 17UL), (reading.Frames, reading.SyncedThrough));
        Assert.Equal(20UL, reading.Segments.Aggregate(0UL, (sum, segment) => sum + segment.Frames));
        Assert.Equal(StoredLogs.Render(StoredLogs.Start(disk).State!), StoredLogs.Render(reading.State));
    }

    // Tools that rewrite a directory see every entry of a log that does not fit into memory, and none that was cut.
    [Fact]
    public void A_long_log_shows_the_entries_that_have_stayed()
    {
        MemoryDisk disk = StoredLogs.Of(
            new(1, new ClusterId(7, 8), new HardState(new(3), StoredLogs.S1), null, StoredLogs.Entries(1, 2, "a", "b", "cut")),
            new(2, null, null, new LogIndex(3), StoredLogs.Entries(3, 3, "c", new string('d', 20_000))));
        LogPaging paging = new(new(8 << 10), static (_, _) => false);
        LogReading reading = StoredLogs.Read(disk, paging);
        reading.Rescan = visit => StoredLogs.Read(disk, paging, visit);
        List<int> lengths = [];

        reading.ForEachEntry(entry => lengths.Add(entry.Payload.Length));

        Assert.NotNull(reading.State.Unloaded);
        Assert.Equal([1, 1, 1, 20_000], lengths);
    }

    // A start writes the mark that a crash has lost. Without it, later corruption of the last batch would pass for a
    // torn write, and acknowledged entries would be dropped.
    [Fact]
    public void A_start_records_that_the_last_batch_is_synced()
    {
        MemoryDisk disk = StoredLogs.OfThreeSegments();
        LogSegment last = StoredLogs.Read(disk).Segments[^1];
        long mark = last.End - LogFormat.FrameHeaderBytes;
        StoredLogs.Do(disk, new(1, DiskOpKind.Write, last.File, Offset: mark, Data: new byte[LogFormat.FrameHeaderBytes]));
        LogReading unmarked = StoredLogs.Read(disk);
        Assert.Equal((17UL, 16UL), (unmarked.Frames, unmarked.SyncedThrough));

        StoredLogs.Start(disk);
        StoredLogs.Flip(disk, Third, mark - 1_000, bit: 0);

        Assert.NotNull(StoredLogs.Read(disk).Damage);
    }

    [Fact]
    public void An_empty_directory_holds_no_log()
    {
        LogReading reading = StoredLogs.Read(new MemoryDisk());

        Assert.Null(reading.Damage);
        Assert.True(reading.Id.IsNone);
        Assert.Empty(reading.Segments);
    }

    [Fact]
    public void An_entry_is_found_in_its_frame()
    {
        LogReading reading = StoredLogs.Read(StoredLogs.OfThreeSegments());

        const long batch = 1024;
        Assert.Equal(new(new(First), batch, "entry 1: x"), reading.CorruptionAt(new(1), "x"));
        Assert.Equal(new(new(First), batch, "entry 2: x"), reading.CorruptionAt(new(2), "x"));
        LogDamage third = reading.CorruptionAt(new(3), "x");
        Assert.Equal(First, third.File.Name);
        Assert.True(third.Offset > batch);
        Assert.Equal(Third, reading.CorruptionAt(new(10), "x").File.Name);
    }

    [Fact]
    public void An_unfinished_segment_is_reported()
    {
        MemoryDisk disk = StoredLogs.OfThreeSegments();
        StoredLogs.Do(disk, new(1, DiskOpKind.Create, new("log-0000000000000004.seg.tmp")));

        Assert.Equal("log-0000000000000004.seg.tmp", Assert.Single(StoredLogs.Read(disk).Unfinished).Name);
    }

    // The rest of a write that was never reported as durable is not corruption. The reader reports it, and a server
    // drops it.
    [Fact]
    public void A_torn_tail_is_not_corruption()
    {
        MemoryDisk disk = StoredLogs.OfThreeSegments();
        LogSegment last = StoredLogs.Read(disk).Segments[^1];
        byte[] torn = "RSF1 and no more"u8.ToArray();
        StoredLogs.Do(disk, new(1, DiskOpKind.Write, last.File, Offset: last.End, Data: torn));

        LogReading reading = StoredLogs.Read(disk);

        Assert.Null(reading.Damage);
        Assert.Equal(10, reading.State.Entries.Count);
        Assert.Equal(
            (last.End, 16L, "the checksum of the frame header does not match"),
            (reading.Segments[^1].End, reading.Segments[^1].Rest, reading.Segments[^1].RestRule));
        Assert.Equal(StoredLogs.Render(StoredLogs.Start(disk).State!), StoredLogs.Render(reading.State));
    }

    [Theory]
    [InlineData(Second, Second + ", offset 0: the segment is missing, but there is " + Third)]
    [InlineData(Third, Third + ", offset 0: the segment is missing, but " + Second + " says it exists")]
    public void A_missing_segment_is_corruption(string file, string text)
    {
        MemoryDisk disk = StoredLogs.OfThreeSegments();
        StoredLogs.Do(disk, new(1, DiskOpKind.Delete, new(file)));

        Assert.Equal(text, StoredLogs.Read(disk).Damage.ToString());
        Assert.Equal(text, StoredLogs.Start(disk).Refusal);
    }

    [Fact]
    public void A_missing_beginning_is_corruption()
    {
        MemoryDisk disk = StoredLogs.OfThreeSegments();
        StoredLogs.Do(disk, new(1, DiskOpKind.Delete, new(First)));

        LogReading reading = StoredLogs.Read(disk);
        Assert.Equal(
            $"{Second}, offset 0: the log begins after index 6, but there is no snapshot", reading.Damage.ToString());
        Assert.Equal(new LogPosition(new(6), new(2)), StoredLogs.Start(disk).State!.LogStart);
    }

    [Fact]
    public void A_bad_header_is_corruption()
    {
        MemoryDisk disk = StoredLogs.OfThreeSegments();
        StoredLogs.Do(disk, new(1, DiskOpKind.Truncate, new(Second), Length: 100));
        Assert.Equal(
            $"{Second}, offset 0: the file ends inside its header of 1024 bytes", StoredLogs.Read(disk).Damage.ToString());

        disk = StoredLogs.OfThreeSegments();
        StoredLogs.Do(disk, new(1, DiskOpKind.Write, new(First), Offset: 8, Data: new byte[] { 9 }));
        Assert.Equal(
            $"{First}, offset 0: format version 9 is not supported (this program supports 2)",
            StoredLogs.Read(disk).Damage.ToString());
    }

    [Fact]
    public void A_failing_disk_is_reported()
    {
        LogReader reader = new(new MemoryDisk());
        reader.Open();
        reader.Complete(new DiskCompletion(1, DiskStatus.Failed, Detail: "no such device"));

        Assert.Equal("List failed: Failed: no such device", reader.Result!.Damage!.Value.Rule);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Reader_and_server_agree_on_a_flipped_bit(ulong seed)
    {
        Prng prng = new(seed);
        string[] files = [First, Second, Third];
        int refused = 0;
        for (int i = 0; i < 200; i++)
        {
            MemoryDisk disk = StoredLogs.OfThreeSegments();
            string file = files[prng.Below(3)];
            long used = StoredLogs.Do(disk, new(1, DiskOpKind.Size, new(file)));
            long offset = (long)prng.Below(prng.Chance(1, 2) ? 1_500 : (ulong)used);
            int bit = (int)prng.Below(8);
            StoredLogs.Flip(disk, file, offset, bit);

            LogReading reading = StoredLogs.Read(disk);
            (RecoveredState? state, string refusal) = StoredLogs.Start(disk);

            string what = $"seed {seed}, bit {bit} of byte {offset} of {file}";
            Assert.True(refusal == $"{reading.Damage}", $"{what}: reader {reading.Damage}, server {refusal}");
            Assert.True(
                state is null || StoredLogs.Render(state) == StoredLogs.Render(reading.State), $"{what}: other states");
            refused += state is null ? 1 : 0;
        }

        Assert.InRange(refused, 50, 199);
    }
}
