namespace RaftSim.Runtime;

/// <summary>
/// Runs callbacks that may block or throw, such as logger calls, in order on a dedicated thread. Posting never blocks. A callback
/// that throws or finds the queue full is dropped and counted. Thread-safe.
/// </summary>
/// <remarks>
/// Not a channel: that wakes its reader through the thread pool, and logging must go on while the pool is starved.
/// </remarks>
/// <param name="name">The name of the thread.</param>
/// <param name="reportLost">Receives the drop count on that thread, once a callback succeeds and the queue is empty.</param>
internal sealed class Courier(string name, Action<long> reportLost)
{
    /// <summary>The capacity of the queue.</summary>
    public const int WaitingMax = 10_000;

    private static readonly TimeSpan _idleMax = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _flushMax = TimeSpan.FromSeconds(2);

    private readonly object _gate = new();
    private readonly Queue<Action> _waiting = new();
    private TaskCompletionSource? _busy;
    private bool _hasThread;
    private long _lost;

    /// <summary>Queues a callback.</summary>
    public void Post(Action call)
    {
        lock (_gate)
        {
            if (_waiting.Count >= WaitingMax)
            {
                Interlocked.Increment(ref _lost);
                return;
            }

            _waiting.Enqueue(call);
            _busy ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
            Monitor.Pulse(_gate);
            if (!_hasThread)
            {
                new Thread(Run) { Name = name, IsBackground = true }.UnsafeStart();
                _hasThread = true;
            }
        }
    }

    /// <summary>Waits until the queue has drained, for at most 2 s.</summary>
    public async Task FlushAsync(TimeProvider time)
    {
        Task busy = Volatile.Read(ref _busy)?.Task ?? Task.CompletedTask;
        await busy.WaitAsync(_flushMax, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static bool Try(Action call)
    {
        try
        {
            call();
            return true;
        }
        catch (Exception)
        {
            // The failure cannot be logged, because it is usually the logger that failed.
            return false;
        }
    }

    private void Run()
    {
        while (Next() is { } call)
        {
            if (!Try(call))
            {
                Interlocked.Increment(ref _lost);
            }
            else if (Interlocked.Read(ref _lost) is > 0 and long lost && IsEmpty() && Try(() => reportLost(lost)))
            {
                Interlocked.Add(ref _lost, -lost);
            }
        }
    }

    private bool IsEmpty()
    {
        lock (_gate)
        {
            return _waiting.Count == 0;
        }
    }

    // Returns null after the idle timeout, which ends the thread. The next Post starts a new one.
    private Action? Next()
    {
        lock (_gate)
        {
            if (_waiting.Count == 0)
            {
                _busy?.SetResult();
                _busy = null;
                Monitor.Wait(_gate, _idleMax);
            }

            _hasThread = _waiting.TryDequeue(out Action? call);
            return call;
        }
    }
}
