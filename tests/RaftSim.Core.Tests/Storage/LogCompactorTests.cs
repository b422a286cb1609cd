using RaftSim.Storage;

namespace RaftSim.Core.Tests.Storage;

/// <summary>Releasing the beginning of a log that a snapshot covers.</summary>
public sealed class LogCompactorTests
{
    private static readonly ClusterId _cluster = new(7, 8);
    private static readonly HardState _voted = new(new(2), StoredLogs.S1);

    private readonly RecordingDisk _disk = new();
    private ulong _sequence;

    [Fact]
    public void Segments_that_a_snapshot_covers_are_deleted_one_at_a_time()
    {
        for (ulong through = 0; through <= 12; through++)
        {
            WriteAheadLog log = OfEntries(12);
            LogSegment[] segments = [.. StoredLogs.Read(_disk.Inner).Segments];
            Assert.InRange(segments.Length, 4, 12);
            _disk.Operations.Clear();

            log.Release(new(through));
            Assert.Empty(Run(log));

            // Only the log that remains after deleting the earlier segments shows where a segment begins.
            (DiskOpKind Kind, string File)[] operations = [.. _disk.Operations.Where(each => each.Kind != DiskOpKind.Write)];
            int gone = operations.Length / 2;
            for (int i = 0; i < gone; i++)
            {
                Assert.Equal((DiskOpKind.Delete, segments[i].File.ToString()), operations[2 * i]);
                Assert.Equal(DiskOpKind.SyncDirectory, operations[(2 * i) + 1].Kind);
            }

            ulong start = StartOf(_disk.Inner);
            Assert.InRange(start, 0UL, through);
            Assert.Equal([.. segments.Skip(gone).Select(one => one.File)], FilesOf(_disk.Inner));
            if (gone < segments.Length - 1)
            {
                StoredLogs.Do(_disk.Inner, new(1, DiskOpKind.Delete, segments[gone].File));
                Assert.True(StartOf(_disk.Inner) > through, $"segment {gone + 1} should have gone with index {through}");
            }

            _disk.Clear();
        }
    }

    // A failed deletion leaves no gap before the remaining segments, so the directory can still be read.
    [Fact]
    public void A_deletion_that_fails_leaves_no_gap()
    {
        WriteAheadLog log = OfEntries(12);
        int before = FilesOf(_disk.Inner).Length;
        _disk.FailsToDelete = true;

        log.Release(new(9));
        WriteAheadLogEvent happened = Assert.Single(Run(log));

        Assert.Equal(WriteAheadLogEventKind.Failed, happened.Kind);
        Assert.Equal(before, FilesOf(_disk.Inner).Length);
        Assert.Equal(12UL, Indexes(Recovered(_disk.Inner))[^1]);
    }

    [Fact]
    public void The_rest_of_a_released_log_is_recovered()
    {
        WriteAheadLog log = OfEntries(12);
        log.Release(new(9));
        Run(log);

        RecoveredState state = Recovered(_disk.Inner);
        Assert.InRange(state.LogStart.Index.Value, 4UL, 9UL);
        Assert.Equal(new Term(2), state.LogStart.Term);
        Assert.Equal((_cluster, _voted), (state.Cluster, state.HardState));
        Assert.Equal(Enumerable.Range(1, 12).Select(i => (ulong)i).Where(i => i > state.LogStart.Index.Value), Indexes(state));
        AssertEach(state.Entries, entry => Assert.Equal(Letter(entry.Index.Value), (char)entry.Payload.Span[0]));
    }

    [Fact]
    public void A_released_log_accepts_appends()
    {
        WriteAheadLog log = OfEntries(12);
        log.Release(new(7));
        Append(log, 13, 20);
        log = Opened();
        Append(log, 21, 24);
        log.Release(new(22));
        Assert.Empty(Run(log));

        RecoveredState state = Recovered(_disk.Inner);
        Assert.InRange(state.LogStart.Index.Value, 19UL, 22UL);
        Assert.Equal(24UL, Indexes(state)[^1]);
        Assert.Equal((_cluster, _voted), (state.Cluster, state.HardState));
    }

    [Fact]
    public void The_segment_written_to_is_never_released()
    {
        WriteAheadLog log = OfEntries(12);
        log.Release(new(1_000));
        Run(log);
        _disk.Operations.Clear();
        log.Release(new(1_000));
        log.Release(new(3));

        Assert.Empty(_disk.Operations);
        Append(log, 13, 13);
        Assert.Equal(13UL, Indexes(Recovered(_disk.Inner))[^1]);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    [InlineData(9)]
    public void A_log_restarted_after_an_index_is_recovered(int more)
    {
        WriteAheadLog log = OfEntries(5);
        log.Append(new LogBatch(++_sequence, null, null, null, default) { RestartAt = new(new(100), new(4)) });
        log.Flush();
        Assert.Equal([new(WriteAheadLogEventKind.Durable, _sequence)], Run(log));
        Append(log, 101, 100 + (ulong)more);
        Same(new(new(100), new(4)), more, Recovered(_disk.Inner));

        log.Release(new(100));
        Run(log);
        RecoveredState state = Recovered(_disk.Inner);
        Same(new(new(100), new(4)), more, state);
        Assert.Equal((_cluster, _voted), (state.Cluster, state.HardState));
    }

    [Fact]
    public void A_restart_may_bring_entries()
    {
        WriteAheadLog log = OfEntries(5);
        log.Append(new LogBatch(++_sequence, null, new HardState(new(9), default), null, StoredLogs.Entries(101, 9, "x", "y"))
        {
            RestartAt = new(new(100), new(4)),
        });
        log.Flush();
        Run(log);

        RecoveredState state = Recovered(_disk.Inner);
        Assert.Equal((new LogPosition(new(100), new(4)), new Term(9)), (state.LogStart, state.HardState.Term));
        Assert.Equal([101UL, 102], Indexes(state));
    }

    // A later segment can cut entries from before its own beginning. Once the earlier segments are deleted, the
    // log starts with the entry that replaced the first one cut.
    [Fact]
    public void A_truncation_before_the_remaining_entries_is_recovered()
    {
        WriteAheadLog log = OfEntries(12);
        log.Append(new(++_sequence, null, new HardState(new(3), default), new LogIndex(5), StoredLogs.Entries(5, 3, "e", "f")));
        log.Append(new(++_sequence, null, null, null, StoredLogs.Entries(7, 3, "g")));
        log.Flush();
        Run(log);
        RecoveredState whole = Recovered(_disk.Inner);
        Assert.Equal((new LogPosition(default, default), 7), (whole.LogStart, whole.Entries.Count));

        // The last segment begins after index 9 or later: the others go only when a snapshot covers that much.
        log.Release(new(12));
        Run(log);

        RecoveredState state = Recovered(_disk.Inner);
        Assert.Equal(new LogPosition(new(5), new(3)), state.LogStart);
        Assert.Equal([6UL, 7], Indexes(state));
        Assert.Equal("f", System.Text.Encoding.UTF8.GetString(state.Entries[0].Payload.Span));
        Assert.Equal(new HardState(new(3), default), state.HardState);
    }

    // A segment can end with a cut that no new entries follow. A snapshot that covers only what is left does not
    // release that segment: the term at the start would be lost, and with it the entry after it.
    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    public void A_start_of_unknown_term_stays_within_the_snapshot(ulong snapshot)
    {
        WriteAheadLog log = OfEntries(6);
        int segments = FilesOf(_disk.Inner).Length;
        log.Append(new(++_sequence, null, null, new LogIndex(4), default));
        log.Flush();
        Run(log);
        Append(log, 4, 12);
        Assert.True(FilesOf(_disk.Inner).Length > segments);

        log.Release(new(snapshot));
        Run(log);

        RecoveredState state = Recovered(_disk.Inner);
        Assert.InRange(state.LogStart.Index.Value, 0UL, snapshot);
        Assert.Equal(12UL, Indexes(state)[^1]);
    }

    [Fact]
    public void A_truncation_below_the_start_with_no_later_entries_is_recovered()
    {
        WriteAheadLog log = OfEntries(12);
        log.Append(new(++_sequence, null, null, new LogIndex(5), default));
        log.Flush();
        Run(log);
        log.Release(new(12));
        Run(log);

        RecoveredState state = Recovered(_disk.Inner);
        Assert.Equal(new LogIndex(4), state.LogStart.Index);
        Assert.Empty(state.Entries);
        log = Opened();
        log.Append(new(++_sequence, null, null, null, StoredLogs.Entries(5, 4, "a", "b")));
        log.Flush();
        Run(log);
        Assert.Equal([6UL], Indexes(Recovered(_disk.Inner)));
    }

    // Server and reader refuse a snapshot without a log, because this server's term and vote are lost.
    [Fact]
    public void A_snapshot_without_a_log_is_refused()
    {
        SnapshotRig rig = SnapshotRig.Opened();
        rig.Write(SnapshotRig.Snapshot(5));
        const string text = "snapshot-0000000000000005-0000000000000002.snap, offset 0: "
            + "there is a snapshot, but no log: term and vote are lost";

        Assert.Equal(text, StoredLogs.Start(rig.Disk).Refusal);
        Assert.Equal(text, StoredLogs.Read(rig.Disk).Damage.ToString());
    }

    [Fact]
    public void A_gap_after_the_start_is_refused()
    {
        WriteAheadLog log = OfEntries(12);
        log.Release(new(4));
        Run(log);
        FileId[] left = FilesOf(_disk.Inner);
        StoredLogs.Do(_disk.Inner, new(1, DiskOpKind.Delete, left[1]));

        Assert.Equal(
            $"{left[1]}, offset 0: the segment is missing, but there is {left[2]}",
            StoredLogs.Start(_disk.Inner).Refusal);
    }

    private static ulong StartOf(MemoryDisk disk) => Recovered(disk).LogStart.Index.Value;

    private static FileId[] FilesOf(MemoryDisk disk) =>
        [.. SnapshotRig.ListOf(disk).Where(file => file.ToString().EndsWith(".seg", StringComparison.Ordinal))];

    private static char Letter(ulong index) => (char)('a' + (index % 26));

    private static ulong[] Indexes(RecoveredState state) => [.. state.Entries.Select(entry => entry.Index.Value)];

    private static void Same(LogPosition start, int more, RecoveredState state)
    {
        Assert.Equal(start, state.LogStart);
        Assert.Equal(Enumerable.Range(101, more).Select(i => (ulong)i), Indexes(state));
    }

    // Writes a cluster, a vote, and entries of which three fit into a segment.
    private WriteAheadLog OfEntries(ulong count)
    {
        WriteAheadLog log = Opened();
        log.Append(new(++_sequence, _cluster, _voted, null, default));
        log.Flush();
        Run(log);
        Append(log, 1, count);
        return log;
    }

    private void Append(WriteAheadLog log, ulong from, ulong to)
    {
        for (ulong i = from; i <= to; i++)
        {
            log.Append(new(++_sequence, null, null, null, StoredLogs.Entries(i, 2, new string(Letter(i), 20_000))));
            log.Flush();
            Assert.Equal([new(WriteAheadLogEventKind.Durable, _sequence)], Run(log));
        }
    }

    private WriteAheadLog Opened()
    {
        WriteAheadLog log = new(_disk, StoredLogs.Options);
        log.Open();
        Assert.Equal([new(WriteAheadLogEventKind.Opened)], Run(log));
        _sequence = 0;
        return log;
    }

    private static RecoveredState Recovered(MemoryDisk disk)
    {
        (RecoveredState? state, string refusal) = StoredLogs.Start(disk);
        Assert.True(state is not null, refusal);
        return state;
    }

    private List<WriteAheadLogEvent> Run(WriteAheadLog log) => StoredLogs.Drain(_disk.Inner, log);

    private sealed class RecordingDisk : IDisk
    {
        internal MemoryDisk Inner { get; private set; } = new();

        internal List<(DiskOpKind Kind, string File)> Operations { get; } = [];

        internal bool FailsToDelete { get; set; }

        public void Submit(in DiskOp op)
        {
            Operations.Add((op.Kind, op.File.ToString()));
            bool fails = FailsToDelete && op.Kind == DiskOpKind.Delete;
            FailsToDelete &= !fails;
            Inner.Submit(fails ? op with { File = new FileId("no such file") } : op);
        }

        internal void Clear()
        {
            Inner = new();
            Operations.Clear();
        }
    }
}
