using RaftSim.Storage;

namespace RaftSim.Core.Tests.Storage;

/// <summary>Snapshots on disks that are full, fail, corrupt data, or hold files that do not belong there.</summary>
public sealed class SnapshotFaultTests
{
    private const string FileOf5 = "snapshot-0000000000000005-0000000000000002.snap";
    private const string FileOf9 = "snapshot-0000000000000009-0000000000000002.snap";

    private static readonly StoredSnapshot Of5 = SnapshotRig.Snapshot(5);
    private static readonly StoredSnapshot Of9 = SnapshotRig.Snapshot(9);

    [Fact]
    public void A_full_disk_ends_the_attempt_and_nothing_else()
    {
        int attempts = 0;
        foreach (int until in (int[])[1, 2, int.MaxValue])
        {
            for (int at = 1; Attempt(at, until); at++)
            {
                attempts++;
            }
        }

        // Create, header, two chunks, their sync, rename, and sync of the directory.
        Assert.Equal(7 * 3, attempts);
    }

    [Fact]
    public void A_full_disk_does_not_affect_the_next_attempt()
    {
        SnapshotRig rig = SnapshotRig.Opened();
        rig.Fault = op => op.Kind == DiskOpKind.Write ? DiskStatus.Full : DiskStatus.Ok;
        rig.Store.Create(Of5);
        rig.Store.Write(SnapshotRig.Chunk(Of5, 0));
        Assert.True(rig.Step() && rig.Step());
        Assert.True(rig.Store.TryTakeEvent(out SnapshotStoreEvent happened));
        Assert.Equal(SnapshotStoreEventKind.Full, happened.Kind);

        rig.Fault = _ => DiskStatus.Ok;
        rig.Store.Create(Of9);
        Assert.Empty(rig.Run());
        rig.Write(Of9);
        rig.AssertHolds(Of9);
    }

    [Theory]
    [InlineData(DiskOpKind.Write)]
    [InlineData(DiskOpKind.Sync)]
    [InlineData(DiskOpKind.Rename)]
    public void A_vanished_file_is_never_reported_as_finished(DiskOpKind kind)
    {
        SnapshotRig rig = SnapshotRig.Opened();
        rig.Fault = op => op.Kind == kind ? DiskStatus.NotFound : DiskStatus.Ok;
        rig.Store.Create(Of5);
        rig.Store.Write(SnapshotRig.Chunk(Of5, 0, 10));

        Assert.Equal(
            [new(SnapshotStoreEventKind.Failed, Text: $"{FileOf5}.tmp: {kind} failed: NotFound: as told")], rig.Run());
        Assert.Null(rig.Store.Current);
    }

    [Fact]
    public void Any_other_failure_is_reported_once()
    {
        foreach (DiskOpKind kind in Enum.GetValues<DiskOpKind>())
        {
            SnapshotRig rig = new(Stored());
            rig.Fault = op => op.Kind == kind ? DiskStatus.Failed : DiskStatus.Ok;
            rig.Store.Open(StoredLogs.S1, StoredLogs.D1);
            List<SnapshotStoreEvent> events = rig.Run();
            if (events is [{ Kind: SnapshotStoreEventKind.Opened }])
            {
                rig.Store.Create(Of9);
                rig.Store.Write(SnapshotRig.Chunk(Of9, 0, 10));
                events = rig.Run();
            }

            if (kind is DiskOpKind.Size or DiskOpKind.Preallocate or DiskOpKind.Truncate)
            {
                Assert.Equal([new(SnapshotStoreEventKind.Finished)], events);
                continue;
            }

            string file = kind switch
            {
                DiskOpKind.List or DiskOpKind.SyncDirectory => "",
                DiskOpKind.Read or DiskOpKind.Delete => FileOf5,
                _ => $"{FileOf9}.tmp",
            };
            SnapshotStoreEvent failed = Assert.Single(
                events, happened => happened.Kind != SnapshotStoreEventKind.Finished || kind != DiskOpKind.Delete);
            Assert.Equal(new(SnapshotStoreEventKind.Failed, Text: $"{file}: {kind} failed: Failed: as told"), failed);
        }
    }

    [Fact]
    public void A_flipped_bit_is_corruption_with_file_and_offset()
    {
        int[] lengths = [SnapshotRig.ChunkBytes, SnapshotRig.ChunkBytes, 10];
        for (int chunk = 0; chunk < 3; chunk++)
        {
            long start = 512 + (chunk * (SnapshotFormat.ChunkHeaderBytes + SnapshotRig.ChunkBytes));
            for (int at = 0; at < SnapshotFormat.ChunkHeaderBytes + lengths[chunk]; at++)
            {
                MemoryDisk disk = Stored();
                StoredLogs.Flip(disk, FileOf5, start + at, (chunk + at) % 8);
                SnapshotRig rig = SnapshotRig.Opened(disk);
                for (int i = 0; i < 3; i++)
                {
                    SnapshotStoreEvent read = rig.Read((ulong)i);
                    if (i != chunk)
                    {
                        Assert.Equal(SnapshotStoreEventKind.Read, read.Kind);
                        continue;
                    }

                    Assert.Equal(SnapshotStoreEventKind.Corrupt, read.Kind);
                    Assert.StartsWith($"{FileOf5}, offset {start}: ", read.Text, StringComparison.Ordinal);
                    Assert.Contains($"chunk {chunk}", read.Text, StringComparison.Ordinal);
                }
            }
        }
    }

    [Fact]
    public void A_file_cut_short_is_corruption()
    {
        for (int length = 512; length < 512 + (2 * (SnapshotFormat.ChunkHeaderBytes + SnapshotRig.ChunkBytes)); length += 7)
        {
            MemoryDisk disk = Stored();
            StoredLogs.Do(disk, new(1, DiskOpKind.Truncate, new(FileOf5), Length: length));
            int broken = (length - 512) / (SnapshotFormat.ChunkHeaderBytes + SnapshotRig.ChunkBytes);

            SnapshotStoreEvent read = SnapshotRig.Opened(disk).Read((ulong)broken);

            Assert.Equal(SnapshotStoreEventKind.Corrupt, read.Kind);
            Assert.Contains($"chunk {broken}", read.Text, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_snapshot_that_does_not_belong_to_the_log_is_refused()
    {
        string head = $"{FileOf5}, offset 0: ";
        Assert.Equal(
            $"{head}the snapshot belongs to server s1, disk {StoredLogs.D1}, but the log to server s2, disk {StoredLogs.D1}",
            SnapshotRig.Refusal(Stored(), new("s2")));
        Assert.Equal(
            $"{head}the snapshot belongs to server s1, disk {StoredLogs.D1}, but the log to server s1, disk {new DiskId(3, 4)}",
            SnapshotRig.Refusal(Stored(), identity: new(3, 4)));

        MemoryDisk renamed = Stored();
        StoredLogs.Do(renamed, new(1, DiskOpKind.Rename, new(FileOf5), new(FileOf9)));
        Assert.Equal(
            $"{FileOf9}, offset 0: the snapshot inside ends at index 5 of term 2: the file was renamed",
            SnapshotRig.Refusal(renamed));
    }

    [Fact]
    public void A_header_that_cannot_be_read_is_refused()
    {
        string head = $"{FileOf5}, offset 0: ";
        MemoryDisk version = Stored();
        StoredLogs.Do(version, new(1, DiskOpKind.Write, new(FileOf5), Offset: 8, Data: new byte[] { 9 }));
        Assert.Equal(
            $"{head}format version 9 is not supported (this program supports 2)", SnapshotRig.Refusal(version));

        MemoryDisk kind = Stored();
        StoredLogs.Flip(kind, FileOf5, 3, 1);
        Assert.Equal($"{head}this is not the header of a snapshot", SnapshotRig.Refusal(kind));

        foreach (int length in (int[])[0, 8, 511])
        {
            MemoryDisk cut = Stored();
            StoredLogs.Do(cut, new(1, DiskOpKind.Truncate, new(FileOf5), Length: length));
            Assert.Equal($"{head}the file ends inside its header of 512 bytes", SnapshotRig.Refusal(cut));
        }
    }

    [Fact]
    public void A_flipped_bit_in_the_header_is_refused()
    {
        for (int at = 0; at < 512; at++)
        {
            MemoryDisk disk = Stored();
            StoredLogs.Flip(disk, FileOf5, at, at % 8);
            Assert.StartsWith($"{FileOf5}, offset 0: ", SnapshotRig.Refusal(disk), StringComparison.Ordinal);
        }
    }

    // Attempts a snapshot while the disk is full for `count` operations from number `at` on. Returns false if the
    // attempt finished before that.
    private static bool Attempt(int at, int count)
    {
        SnapshotRig rig = SnapshotRig.Opened(Stored());
        int operation = 0;
        bool wasFull = false;
        rig.Fault = op =>
        {
            operation += op.Kind == DiskOpKind.Delete ? 0 : 1;
            bool isFull = op.Kind != DiskOpKind.Delete && operation >= at && operation - at < count;
            wasFull |= isFull;
            return isFull ? DiskStatus.Full : DiskStatus.Ok;
        };
        rig.Store.Create(Of9);
        rig.Store.Write(SnapshotRig.Chunk(Of9, 0));
        List<SnapshotStoreEvent> events = rig.Run();
        if (rig.Store.IsWriting)
        {
            rig.Store.Write(SnapshotRig.Chunk(Of9, 1, 10));
            events.AddRange(rig.Run());
        }

        if (!wasFull || events.Exists(happened => happened.Kind == SnapshotStoreEventKind.Finished))
        {
            return false;
        }

        Assert.Single(events, new SnapshotStoreEvent(SnapshotStoreEventKind.Full));
        Assert.DoesNotContain(events, happened => happened.Kind == SnapshotStoreEventKind.Failed);
        rig.Fault = _ => DiskStatus.Ok;
        rig.AssertHolds(Of5);
        rig.Write(Of9);
        rig.AssertHolds(Of9);
        Assert.Equal([FileOf9], rig.Files);
        return true;
    }

    private static MemoryDisk Stored()
    {
        SnapshotRig rig = SnapshotRig.Opened();
        rig.Write(Of5);
        return rig.Disk;
    }
}
