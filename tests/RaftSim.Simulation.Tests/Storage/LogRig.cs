using RaftSim.Simulation.Tests.Scripts;
using RaftSim.Storage;

namespace RaftSim.Simulation.Tests.Storage;

/// <summary>
/// The log of one server on a <see cref="SteppedDisk"/>. Each of its events must have a cause, and each start must recover what
/// the reference model allows.
/// </summary>
internal sealed class LogRig
{
    private WriteAheadLog? _log;
    private bool _wasRefused;

    internal LogRig(ulong seed, WriteAheadLogOptions? options = null, SimDiskOptions? disk = null)
    {
        Prng prng = new(seed);
        Options = options ?? DefaultOptions;
        Disk = new(prng.Derive(1), disk);
        Model = new(prng.Derive(2), (int)Options.SegmentBytes);
        Script = prng.Derive(3);
        CrashRandom = prng.Derive(4);
        Hint = $"seed {seed}";
    }

    internal static WriteAheadLogOptions DefaultOptions =>
        new() { SegmentBytes = 64 << 10, NewId = new("server-1"), NewDisk = new(11, 12) };

    internal WriteAheadLogOptions Options { get; }

    internal SteppedDisk Disk { get; }

    internal LogModel Model { get; }

    /// <summary>Decides what the server does.</summary>
    internal Prng Script { get; }

    /// <summary>Decides the effects of crashes.</summary>
    internal Prng CrashRandom { get; init; }

    internal string Hint { get; set; }

    /// <summary>Whether the test gives the log a reason to fail.</summary>
    internal bool MayFail { get; set; }

    internal WriteAheadLog Log => _log ?? throw new InvalidOperationException("no server runs");

    /// <summary>The reason why the log has failed, or null if it has not.</summary>
    internal string? Failure { get; private set; }

    internal bool IsOpened { get; private set; }

    /// <summary>Whether the log has reported a full disk, and not yet that there is space again.</summary>
    internal bool IsFull { get; private set; }

    /// <summary>Whether a server would call <see cref="WriteAheadLog.RetrySpace"/> after a while.</summary>
    internal bool AwaitsRetry { get; private set; }

    /// <summary>Starts a server on the disk. It has not read anything yet.</summary>
    internal void Start()
    {
        _log = new(Disk, Options);
        Disk.Completed = Complete;
        Failure = null;
        IsOpened = IsFull = AwaitsRetry = _wasRefused = false;
        _log.Open();
    }

    /// <summary>Starts a server and lets it read its directory.</summary>
    internal void Open()
    {
        Start();
        Disk.Settle();
        Assert.True(IsOpened, $"{Hint}: the log does not open");
    }

    /// <summary>Reads the directory without a server.</summary>
    internal LogReading Read()
    {
        LogReader reader = new(Disk);
        Disk.Completed = completion => reader.Complete(completion);
        reader.Open();
        Disk.Settle();
        return Assert.IsType<LogReading>(reader.Result);
    }

    /// <summary>Appends a batch with the next sequence, but does not flush it.</summary>
    internal void Queue(LogBatch batch) => Log.Append(Model.Record(batch));

    internal void Append(LogBatch batch)
    {
        Queue(batch);
        Log.Flush();
    }

    internal void Release(LogIndex through)
    {
        Model.Commit(through);
        Log.Release(through);
    }

    internal void Probe()
    {
        Log.TakeProbeSuccess();
        Log.TryProbe();
    }

    internal void RetryIfAwaited()
    {
        if (AwaitsRetry)
        {
            AwaitsRetry = false;
            Log.RetrySpace();
        }
    }

    /// <summary>Lets the disk come to rest. Batches may then wait only for a retry.</summary>
    internal void Settle()
    {
        Log.Flush();
        Disk.Settle();
        Assert.True(Model.Pending == 0 || AwaitsRetry, $"{Hint}: {Model.Pending} batches wait although no retry is asked for");
    }

    /// <summary>Frees the disk. One retry must be enough.</summary>
    internal void FreeDisk()
    {
        Disk.Refused = [];
        Disk.Content.IsFull = false;
        Settle();
        RetryIfAwaited();
        Settle();
        Assert.True(Model.Pending == 0 && !IsFull, $"{Hint}: the log does not report or use the space that is free again");
    }

    /// <summary>Cuts the power, after some operations that the disk carries out without reporting them.</summary>
    internal void Crash(SimDiskCrash crash, int unreported = 0)
    {
        Disk.Completed = static _ => { };
        for (int i = 0; i < unreported; i++)
        {
            Disk.Step();
        }

        Disk.Kill(CrashRandom);
        Disk.Content.Crash(CrashRandom, crash);
    }

    /// <summary>Requires that every batch survives a power failure that loses all data that was not synced.</summary>
    internal void AssertNothingIsLost()
    {
        ulong last = Model.Last.Sequence;
        Crash(SimDiskCrash.LoseAll);
        Open();
        Assert.True(last == Model.Last.Sequence, $"{Hint}: batch {last} is lost");
    }

    internal void Complete(DiskCompletion completion)
    {
        _wasRefused |= completion.Status == DiskStatus.Full;
        Log.Complete(completion);
        while (Log.TryTakeEvent(out WriteAheadLogEvent happened))
        {
            Assert.True(Failure is null, $"{Hint}: the log reports {happened.Kind} after it has failed");
            Handle(happened);
        }
    }

    private void Handle(WriteAheadLogEvent happened)
    {
        switch (happened.Kind)
        {
            case WriteAheadLogEventKind.Opened when !IsOpened:
                IsOpened = true;

                // A log that is too long for the memory does not show all its entries.
                if (Log.Recovered.Unloaded is null)
                {
                    Model.Recover(Log.Recovered, Hint);
                }

                break;
            case WriteAheadLogEventKind.Durable:
                Model.RecordDurable(happened.Sequence);
                break;
            case WriteAheadLogEventKind.Full when _wasRefused:
                IsFull = AwaitsRetry = true;
                break;
            case WriteAheadLogEventKind.SpaceBack when IsFull:
                IsFull = AwaitsRetry = false;
                _wasRefused &= !Disk.IsIdle;
                break;
            case WriteAheadLogEventKind.Failed when MayFail:
                Failure = happened.Text;
                break;
            default:
                Assert.Fail($"{Hint}: the log reports {happened.Kind} without a cause. {happened.Text}");
                break;
        }
    }
}
