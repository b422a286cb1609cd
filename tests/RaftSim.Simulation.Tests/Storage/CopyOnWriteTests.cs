using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Storage;

/// <summary>Tests the log on a disk that needs free space for every write, as on btrfs and ZFS.</summary>
public sealed class CopyOnWriteTests
{
    // When such a disk is full, it refuses even a write to existing bytes, which stay unchanged.
    [Theory]
    [InlineData(false, DiskStatus.Ok)]
    [InlineData(true, DiskStatus.Full)]
    public void A_full_disk_refuses_every_write_only_when_it_copies(bool copies, DiskStatus expected)
    {
        Queue<ulong> wakes = new();
        SimDisk disk = new(new Prng(1), new SimDiskOptions { CopiesOnWrite = copies }, (wake, _) => wakes.Enqueue(wake));
        FileId file = new("log");
        Assert.Equal(DiskStatus.Ok, Do(new DiskOp(1, DiskOpKind.Create, file)));
        Assert.Equal(DiskStatus.Ok, Do(new DiskOp(2, DiskOpKind.Write, file, Data: new byte[] { 1, 2 })));
        disk.IsFull = true;
        Assert.Equal(expected, Do(new DiskOp(3, DiskOpKind.Write, file, Data: new byte[] { 3 })));
        Assert.Equal(copies ? [1, 2] : [3, 2], disk.ReadAll(file));

        DiskStatus Do(DiskOp op)
        {
            disk.Submit(op);
            Assert.True(disk.TryComplete(wakes.Dequeue(), out DiskCompletion completion));
            return completion.Status;
        }
    }

    [Fact]
    public void A_probe_succeeds_only_while_the_disk_accepts_its_write()
    {
        LogRig rig = new(1, disk: new() { CopiesOnWrite = true });
        rig.Open();

        AssertEach([false, true, false], isFull =>
        {
            rig.Disk.Content.IsFull = isFull;
            rig.Probe();
            rig.Disk.Settle();
            Assert.Equal(!isFull, rig.Log.TakeProbeSuccess());
        });
    }

    // Whenever the disk becomes full, the log keeps its unwritten batches and writes them once there is space
    // again, with or without crashes. Such a disk may also refuse to give a new segment its name.
    [Theory]
    [Extended]
    [InlineData(false)]
    [InlineData(true)]
    public void A_log_retains_the_writes_that_a_full_disk_refuses(bool copiesNames)
    {
        int refusals = 0;
        for (ulong seed = 1; seed <= 400; seed++)
        {
            LogRig rig = new(seed, disk: new() { CopiesOnWrite = true, RenameNeedsSpace = copiesNames });
            rig.Open();
            for (int i = 0; i < 60; i++)
            {
                Act(rig);
                if (seed % 2 == 0 && i % 5 == 0)
                {
                    rig.Probe();
                }

                refusals += rig.IsFull ? 1 : 0;
            }

            rig.FreeDisk();
            rig.AssertNothingIsLost();
        }

        Assert.True(refusals > 400);
    }

    private static void Act(LogRig rig)
    {
        switch (rig.Script.Below(12))
        {
            case 0:
                rig.Disk.Content.IsFull = true;
                break;
            case 1:
                rig.Disk.Content.IsFull = false;
                break;
            case 2 or 3 when rig.IsFull:
                rig.Log.RetrySpace();
                break;
            case 4 when rig.Script.Chance(1, 8):
                // A server needs free space to start.
                rig.Disk.Content.IsFull = false;
                rig.Crash(SimDiskCrash.Any);
                rig.Open();
                break;
            case 5 or 6:
                rig.Disk.Settle();
                break;
            case 7 or 8:
                rig.Disk.Step();
                break;
            default:
                rig.Append(rig.Model.Draw());
                break;
        }
    }
}
