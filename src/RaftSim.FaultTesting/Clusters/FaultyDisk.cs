using RaftSim.Runtime;
using RaftSim.Simulation;
using RaftSim.Storage;

namespace RaftSim.Testing;

/// <summary>
/// Injects faults into the <see cref="FileDisk"/> of one server, through all its restarts. Each operation first runs on a
/// <see cref="SimDisk"/>, which decides whether it fails, and what a crash leaves of it. Thread-safe.
/// </summary>
internal sealed class FaultyDisk
{
    // A sync takes a random time up to this, so that a crash at any moment may find unsynced writes.
    private const ulong SyncMillisecondsMax = 3;

    private readonly object _gate = new();
    private readonly Prng _prng;
    private readonly SimDisk _model;
    private ulong _token;
    private int _addedMilliseconds;
    private bool _isFull;
    private bool _isStarting;
    private bool _isPoweredOff;
    private TaskCompletionSource? _syncHeld;
    private volatile bool _hasFailedSync;

    /// <summary>Creates the disk for an empty directory.</summary>
    /// <param name="prng">Decides the latencies, and what a crash loses.</param>
    /// <param name="copiesOnWrite">Whether even a write into preallocated space fails while the disk is full.</param>
    public FaultyDisk(Prng prng, bool copiesOnWrite)
    {
        _prng = prng;
        _model = new(prng, new() { CopiesOnWrite = copiesOnWrite, CapacityBytes = int.MaxValue }, (token, _) => _token = token)
        {
            OnFault = fault => _hasFailedSync |= fault == SimDiskFault.SyncFailure,
        };
    }

    /// <summary>Whether a sync has failed since the server's last start.</summary>
    public bool HasFailedSync => _hasFailedSync;

    /// <inheritdoc cref="RaftServerOptions.InterceptDisk"/>
    public DiskCompletion? Intercept(DiskOp op)
    {
        bool isSync = op.Kind is DiskOpKind.Sync or DiskOpKind.SyncDirectory;
        lock (_gate)
        {
            if (isSync && !_isStarting)
            {
                DelaySync();
            }

            if (_isPoweredOff)
            {
                return new(op.Ticket, DiskStatus.Failed, Detail: "simulated power loss");
            }

            _model.IsFull = _isFull && !_isStarting;
            _model.Submit(op);
            _model.TryComplete(_token, out DiskCompletion completion);

            // Only the model decides what is durable, so the files need no sync.
            return isSync || completion.Status != DiskStatus.Ok ? completion : null;
        }
    }

    /// <summary>Adds latency to each sync, also to one in progress.</summary>
    public void SetSyncLatency(int milliseconds) => Update(() => _addedMilliseconds = milliseconds);

    public void Fill() => Update(() => _isFull = true);

    public void FailNextSync() => Update(() => _model.FailNext(SimDiskFault.SyncFailure));

    public void Heal() => Update(() =>
    {
        _addedMilliseconds = 0;
        _isFull = false;
    });

    /// <summary>Starts a server. A schedule waits for that, so the disk is neither slow nor full meanwhile.</summary>
    public async Task StartServerAsync(Func<Task> start)
    {
        _hasFailedSync = false;
        Update(() => _isStarting = true);
        await start();
        Update(() => _isStarting = false);
    }

    /// <summary>Lets no sync finish before the next power loss. Completes when one is waiting.</summary>
    public Task HoldSyncsAsync()
    {
        TaskCompletionSource held = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Update(() => _syncHeld = held);
        return held.Task;
    }

    /// <summary>Stops executing operations at once, and then replaces the files with what survives.</summary>
    /// <param name="directory">The directory of the files.</param>
    /// <param name="closed">Completes when the server has closed them.</param>
    public async Task LosePowerAsync(string directory, Task closed)
    {
        Update(() => _isPoweredOff = true);
        await closed;
        Update(() =>
        {
            CrashFiles(directory);
            _model.FailNext(null);
            _syncHeld = null;
            _isPoweredOff = false;
        });
    }

    private void CrashFiles(string directory)
    {
        foreach (FileId file in _model.Files)
        {
            File.Delete(Path.Combine(directory, file.Name));
        }

        _model.Crash(_prng);
        foreach (FileId file in _model.Files)
        {
            File.WriteAllBytes(Path.Combine(directory, file.Name), _model.ReadAll(file));
        }
    }

    private void DelaySync()
    {
        long startedAt = TimeProvider.System.GetTimestamp();
        int milliseconds = (int)_prng.Below(SyncMillisecondsMax + 1);
        while (!_isPoweredOff)
        {
            int left = milliseconds + _addedMilliseconds - (int)TimeProvider.System.GetElapsedTime(startedAt).TotalMilliseconds;
            if (_syncHeld is not null)
            {
                _syncHeld.TrySetResult();
                Monitor.Wait(_gate);
            }
            else if (left > 0)
            {
                Monitor.Wait(_gate, left);
            }
            else
            {
                return;
            }
        }
    }

    private void Update(Action change)
    {
        lock (_gate)
        {
            change();
            Monitor.PulseAll(_gate);
        }
    }
}
