namespace RaftSim.Runtime;

/// <summary>
/// Runs callbacks that may block or throw, such as logger calls, in order on a dedicated thread. Posting never blocks. A callback
/// that throws or finds the queue full is dropped and counted. Thread-safe.
/// </summary>
/// <remarks>
/// Not a channel: that wakes its reader through the thread pool, and logging must go on while the pool is starved.
/// </remarks>
/// <param name="name">The name of the thread.</param>
/// <param name="reportDropped">Receives the drop count on that thread, once a callback succeeds and the queue is empty.</param>
internal sealed class BackgroundDispatcher(string name, Action<long> reportDropped)
{
    /// <summary>The capacity of the queue.</summary>
    public const int QueuedMax = 10_000;

    private static readonly TimeSpan _idleTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _flushTimeout = TimeSpan.FromSeconds(2);

    private readonly object _gate = new();
    private readonly Queue<Action> _queue = new();
    private TaskCompletionSource? _drained;
    private bool _hasThread;
    private long _dropped;

    /// <summary>Queues a callback.</summary>
    public void Post(Action callback)
    {
        lock (_gate)
        {
            if (_queue.Count >= QueuedMax)
            {
                Interlocked.Increment(ref _dropped);
                return;
            }

            _queue.Enqueue(callback);
            _drained ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
            Monitor.Pulse(_gate);
            _hasThread = _hasThread || TryStartThread();
        }
    }

    /// <summary>Waits until the queue has drained, for at most 2 s.</summary>
    public async Task FlushAsync(TimeProvider time)
    {
        while (NextWithoutThread() is { } callback)
        {
            _ = TryInvoke(callback);
        }

        Task drained = Volatile.Read(ref _drained)?.Task ?? Task.CompletedTask;
        await drained.WaitAsync(_flushTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static bool TryInvoke(Action callback)
    {
        try
        {
            callback();
            return true;
        }
        catch (Exception)
        {
            // The failure cannot be logged, because it is usually the logger that failed.
            return false;
        }
    }

    // At the limit on threads, the callbacks wait for the next attempt, or for a flush. They may have to report that limit.
    private bool TryStartThread()
    {
        try
        {
            new Thread(OutOfMemoryExit.Guard(Run)) { Name = name, IsBackground = true }.UnsafeStart();
            return true;
        }
        catch (OutOfMemoryException)
        {
            return false;
        }
    }

    private Action? NextWithoutThread()
    {
        lock (_gate)
        {
            if (_hasThread)
            {
                return null;
            }

            if (!_queue.TryDequeue(out Action? callback))
            {
                _drained?.SetResult();
                _drained = null;
            }

            return callback;
        }
    }

    private void Run()
    {
        while (Next() is { } callback)
        {
            if (!TryInvoke(callback))
            {
                Interlocked.Increment(ref _dropped);
                continue;
            }

            long dropped = Interlocked.Read(ref _dropped);
            if (dropped > 0 && IsEmpty() && TryInvoke(() => reportDropped(dropped)))
            {
                Interlocked.Add(ref _dropped, -dropped);
            }
        }
    }

    private bool IsEmpty()
    {
        lock (_gate)
        {
            return _queue.Count == 0;
        }
    }

    // Returns null after the idle timeout, which ends the thread. The next Post starts a new one.
    private Action? Next()
    {
        lock (_gate)
        {
            if (_queue.Count == 0)
            {
                _drained?.SetResult();
                _drained = null;
                Monitor.Wait(_gate, _idleTimeout);
            }

            _hasThread = _queue.TryDequeue(out Action? callback);
            return callback;
        }
    }
}
