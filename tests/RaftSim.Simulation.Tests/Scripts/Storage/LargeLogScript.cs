using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>
/// Fills a segment that is allocated in several steps, as those of real servers are. Space must be preallocated before batches
/// need it, and must be used while the disk is full. The log must not keep in memory what it has written or read.
/// </summary>
internal sealed class LargeLogScript(Prng random)
{
    private const int Mebibyte = 1 << 20;
    private const int SegmentBytes = 5 * Mebibyte / 2;
    private const int BatchBytes = 100_000;

    private readonly SteppedDisk _disk = new(random);
    private readonly WriteAheadLogOptions _options = SteppedLog.Usual with { SegmentBytes = SegmentBytes };
    private readonly byte[] _payload = random.Filler(6 * BatchBytes);
    private SteppedLog _bench = null!;
    private LogIndex _last;
    private long _written;
    private long _allocated = Mebibyte;

    public void Run()
    {
        _bench = new(_disk, _options);
        Append(BatchBytes);
        _bench.Settle();
        _bench = new(_disk, _options) { Operated = Note };
        Append(1);
        _bench.Settle();
        Assert.True(Footprint.Of(_bench.Log) < BatchBytes / 2, "the log keeps in memory what it has read at its start");
        if (random.Chance(1, 2))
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
            _bench.Settle();
            long zeros = _allocated - _written;
            Assert.True(_written <= before && zeros <= 2 * Mebibyte && (zeros >= Mebibyte / 2 || _allocated == SegmentBytes),
                $"{zeros} zeros follow offset {_written}");
            Assert.True(_written > SegmentBytes / 2 || _disk.FilesWith(".tmp") is [], "the next segment is prepared too soon");
        }

        Assert.True(_allocated == SegmentBytes && _disk.FilesWith(".tmp") is [_], "the next segment is not prepared in time");
        Assert.True(Footprint.Of(_bench.Log) < 5 * BatchBytes, "the log keeps in memory what it has written");
    }

    private void RunOutOfSpace()
    {
        _bench.Refused = [DiskOpKind.Create, DiskOpKind.Preallocate];
        Append(6 * BatchBytes);
        Assert.True(_bench.Settle() && _bench.IsFull, "the log does not notice in advance that the disk is full");
        Append(BatchBytes);
        Append(6 * BatchBytes);
        for (int retries = random.Within(1, 2); retries > 0; retries--)
        {
            _bench.Settle();
            Assert.True(_bench.Durable == _bench.Appended - 1,
                "a full disk does not take exactly the batches that fit into its zeros");
            _bench.RetryIfAwaited();
        }

        _bench.Recover();
    }

    private void Append(int bytes)
    {
        LogEntry[] entries = [new(_last = _last.Next, new(1), EntryKind.Command, _payload.AsMemory(0, bytes))];
        _bench.Append(new(0, null, null, null, new ReadOnlyMemory<LogEntry>[] { entries }));
    }

    private void Note(DiskOp op)
    {
        if (op.File == LogFormat.NameOf(1))
        {
            _allocated = Math.Max(_allocated, op.Length);
            _written = Math.Max(_written, op.Offset + op.Data.Length);
        }
    }
}
