using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>One incarnation of a write-ahead log on a <see cref="SteppedDisk"/>. It tracks and checks the log's events.</summary>
internal sealed class SteppedLog
{
    private readonly SteppedDisk _disk;
    private bool _isOpen;
    private bool _wasRefused;

    /// <summary>Opens the log.</summary>
    public SteppedLog(SteppedDisk disk, WriteAheadLogOptions options)
    {
        _disk = disk;
        Log = new(disk, options);
        disk.Interfere = Refuse;
        disk.Completed = Complete;
        Log.Open();
        disk.Settle();
        Assert.True(_isOpen, $"the log does not open: {Failure}");
    }

    public static WriteAheadLogOptions Usual =>
        new() { NewId = new ServerId("s"), NewDisk = new(1, 1), SegmentBytes = 4 << 10 };

    public WriteAheadLog Log { get; }

    /// <summary>The operations for which the disk has no space.</summary>
    public DiskOpKind[] Refused { get; set; } = [];

    /// <summary>Is called for each operation that is carried out.</summary>
    public Action<DiskOp>? Operated { get; set; }

    /// <summary>The sequence of the last batch.</summary>
    public ulong Appended { get; private set; }

    /// <summary>The sequence of the last batch that was reported as durable.</summary>
    public ulong Durable { get; private set; }

    /// <summary>Whether the log has reported a full disk, and not yet that there is space again.</summary>
    public bool IsFull { get; private set; }

    /// <summary>Whether a server would call <see cref="WriteAheadLog.RetrySpace"/> after a while.</summary>
    public bool AwaitsRetry { get; private set; }

    public string? Failure { get; private set; }

    /// <summary>Queues a batch with the next sequence.</summary>
    public void Append(LogBatch batch) => Log.Append(batch with { Sequence = ++Appended });

    public void RetryIfAwaited()
    {
        if (AwaitsRetry)
        {
            AwaitsRetry = false;
            Log.RetrySpace();
        }
    }

    /// <summary>Lets the disk come to rest. Batches may then wait only for a retry. Returns whether all are durable.</summary>
    public bool Settle()
    {
        Log.Flush();
        _disk.Settle();
        Assert.True(Failure is null, $"the log fails: {Failure}");
        Assert.True(Durable == Appended || AwaitsRetry, $"batch {Durable + 1} waits although no retry is asked for");
        return Durable == Appended;
    }

    /// <summary>Frees the disk. One retry must be enough.</summary>
    public void Recover()
    {
        Refused = [];
        Settle();
        RetryIfAwaited();
        Assert.True(Settle() && !IsFull, "the log does not report that there is space again, or does not use it");
    }

    private DiskCompletion? Refuse(DiskOp op)
    {
        if (Refused.Contains(op.Kind) && (op.Kind == DiskOpKind.Create || _disk.Content.Files.Contains(op.File)))
        {
            _wasRefused = true;
            return new(op.Ticket, DiskStatus.Full);
        }

        Operated?.Invoke(op);
        return null;
    }

    private void Complete(DiskCompletion completion)
    {
        Log.Complete(completion);
        while (Log.TryTakeEvent(out WriteAheadLogEvent happened))
        {
            Assert.True(Failure is null && happened.Kind switch
            {
                WriteAheadLogEventKind.Opened => !_isOpen,
                WriteAheadLogEventKind.Durable => happened.Sequence > Durable && happened.Sequence <= Appended,
                WriteAheadLogEventKind.Full => _wasRefused,
                WriteAheadLogEventKind.SpaceBack => IsFull,
                _ => true,
            }, $"the log reports {happened.Kind} without a cause");
            _isOpen |= happened.Kind == WriteAheadLogEventKind.Opened;
            Durable = Math.Max(Durable, happened.Sequence);
            Failure = happened.Kind == WriteAheadLogEventKind.Failed ? happened.Text : null;
            if (happened.Kind is WriteAheadLogEventKind.Full or WriteAheadLogEventKind.SpaceBack)
            {
                IsFull = AwaitsRetry = happened.Kind == WriteAheadLogEventKind.Full;
                _wasRefused &= IsFull || !_disk.IsIdle;
            }
        }
    }
}
