using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Storage;

/// <summary>Tests single faults of the simulated disk. Each has its effect once, and is reported.</summary>
public sealed class SimDiskFaultTests
{
    private static readonly FileId _file = new("a.file");
    private readonly List<SimDiskFault> _noted = [];
    private readonly SimDisk _disk;
    private ulong _wake;
    private ulong _ticket;

    public SimDiskFaultTests()
    {
        _disk = new SimDisk(new Prng(1), new SimDiskOptions(), (wake, _) => _wake = wake) { OnFault = _noted.Add };
        Do(DiskOpKind.Create);
        Do(DiskOpKind.SyncDirectory);
        Do(DiskOpKind.Write, data: [1, 2, 3]);
        Do(DiskOpKind.Sync);
    }

    // If one sync fails, the next crash loses the data that it should have made durable, as on Linux.
    [Fact]
    public void A_failed_sync_loses_what_it_covers()
    {
        Do(DiskOpKind.Write, data: [9]);
        _disk.FailNext(SimDiskFault.SyncFailure);
        Assert.Equal(DiskStatus.Failed, Do(DiskOpKind.Sync).Status);
        Assert.Equal(DiskStatus.Ok, Do(DiskOpKind.Sync).Status);
        Assert.Equal([SimDiskFault.SyncFailure], _noted);
        _disk.Crash(new Prng(2), SimDiskCrash.KeepAll);
        Assert.Equal([1, 2, 3], _disk.ReadAll(_file));
    }

    [Fact]
    public void A_failed_operation_does_nothing()
    {
        _disk.FailNext(SimDiskFault.Failure);
        Assert.Equal(DiskStatus.Failed, Do(DiskOpKind.Write, data: [9]).Status);
        Assert.Equal([1, 2, 3], _disk.ReadAll(_file));
        Assert.Equal(DiskStatus.Ok, Do(DiskOpKind.Write, data: [9]).Status);
        Assert.Equal([9, 2, 3], _disk.ReadAll(_file));
        Assert.Equal([SimDiskFault.Failure], _noted);
    }

    [Fact]
    public void A_lying_sync_shows_at_the_crash()
    {
        _disk.FailNext(SimDiskFault.SyncLie);
        Do(DiskOpKind.Write, data: [9]);
        Assert.Equal(DiskStatus.Ok, Do(DiskOpKind.Sync).Status);
        Assert.Equal([9, 2, 3], _disk.ReadAll(_file));
        Assert.Equal([SimDiskFault.SyncLie], _noted);
        _disk.Crash(new Prng(2), SimDiskCrash.KeepAll);
        Assert.Equal([1, 2, 3], _disk.ReadAll(_file));
    }

    [Fact]
    public void A_misdirected_write_goes_elsewhere()
    {
        _disk.FailNext(SimDiskFault.Misdirected);
        Assert.Equal(DiskStatus.Ok, Do(DiskOpKind.Write, offset: 2, data: [9]).Status);
        Assert.Equal([1, 9, 3], _disk.ReadAll(_file));
        Do(DiskOpKind.Write, offset: 2, data: [8]);
        Assert.Equal([1, 9, 8], _disk.ReadAll(_file));
        Assert.Equal([SimDiskFault.Misdirected], _noted);
    }

    [Fact]
    public void A_write_is_torn_only_when_it_has_several_sectors()
    {
        _disk.FailNext(SimDiskFault.WriteTorn);
        Do(DiskOpKind.Write, data: [7]);
        Assert.False(_disk.IsTornWritePending);
        Do(DiskOpKind.Write, data: new byte[2_000]);
        Assert.True(_disk.IsTornWritePending);
        _disk.Crash(new Prng(4), SimDiskCrash.Each);
        Assert.False(_disk.IsTornWritePending);
    }

    [Fact]
    public void Bit_rot_changes_one_durable_bit()
    {
        Assert.False(_disk.InjectBitRot(new Prng(3)));
        byte[] before = new byte[4_096];
        Do(DiskOpKind.Write, data: before);
        Assert.False(_disk.InjectBitRot(new Prng(3)));
        Do(DiskOpKind.Sync);
        Assert.True(_disk.InjectBitRot(new Prng(3)));
        int changed = _disk.ReadAll(_file).Sum(octet => System.Numerics.BitOperations.PopCount(octet));
        Assert.Equal(1, changed);
        Assert.Equal([SimDiskFault.BitFlip], _noted);
    }

    private DiskCompletion Do(DiskOpKind kind, long offset = 0, byte[]? data = null)
    {
        _disk.Submit(new(++_ticket, kind, _file, default, offset, Data: data));
        Assert.True(_disk.TryComplete(_wake, out DiskCompletion completion));
        return completion;
    }
}
