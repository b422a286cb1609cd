using RaftSim.Simulation.Tests.Storage;
using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Fills a segment that is allocated in several steps, as those of real servers are. Space must be preallocated before batches
/// need it, and must be used while the disk is full. The log must not keep in memory what it has written or read.
/// </summary>
internal sealed class LargeLogScript(ulong seed)
{
    private const int Mebibyte = 1 << 20;
    private const int SegmentBytes = 5 * Mebibyte / 2;
    private const int BatchBytes = 100_000;

    private readonly LogRig _rig = new(seed, LogRig.DefaultOptions with { SegmentBytes = SegmentBytes });
    private readonly byte[] _payload = new Prng(seed).Filler(6 * BatchBytes);
    private long _written;
    private long _allocated = Mebibyte;

    public void Run()
    {
        _rig.Open();
        Append(BatchBytes);
        _rig.Settle();
        _rig.Disk.Interfere = Observe;
        _rig.Open();
        Append(1);
        _rig.Settle();
        Assert.True(Footprint.Of(_rig.Log) < BatchBytes / 2, "the log keeps in memory what it has read at its start");
        if (_rig.Script.Chance(1, 2))
        {
            RunOutOfSpace();
        }
        else
        {
            Fill();
        }
    }

    private void Fill()
    {
        while (_written < SegmentBytes - (5 * BatchBytes))
        {
            long before = _allocated;
            Append(BatchBytes);
            _rig.Settle();
            long zeros = _allocated - _written;
            Assert.True(_written <= before && zeros <= 2 * Mebibyte && (zeros >= Mebibyte / 2 || _allocated == SegmentBytes),
                $"{zeros} zeros follow offset {_written}");
            Assert.True(_written > SegmentBytes / 2 || _rig.Disk.FilesWith(".tmp") is [], "the next segment comes too soon");
        }

        Assert.True(_allocated == SegmentBytes && _rig.Disk.FilesWith(".tmp") is [_], "the next segment is not prepared in time");
        Assert.True(Footprint.Of(_rig.Log) < 5 * BatchBytes, "the log keeps in memory what it has written");
    }

    private void RunOutOfSpace()
    {
        _rig.Disk.Refused = [DiskOpKind.Create, DiskOpKind.Preallocate];
        Append(6 * BatchBytes);
        _rig.Settle();
        Assert.True(_rig.Model.Pending == 0 && _rig.IsFull, "the log does not notice in advance that the disk is full");
        Append(BatchBytes);
        Append(6 * BatchBytes);
        for (int retries = _rig.Script.Within(1, 2); retries > 0; retries--)
        {
            _rig.Settle();
            Assert.True(_rig.Model.Pending == 1, "a full disk does not take exactly the batches that fit into its zeros");
            _rig.RetryIfAwaited();
        }

        _rig.FreeDisk();
    }

    private void Append(int bytes) => _rig.Queue(_rig.Model.NextEntry(_payload.AsMemory(0, bytes)));

    private DiskCompletion? Observe(DiskOp op)
    {
        if (op.File == LogFormat.NameOf(1))
        {
            _allocated = Math.Max(_allocated, op.Length);
            _written = Math.Max(_written, op.Offset + op.Data.Length);
        }

        return null;
    }
}
