using System.Collections.Immutable;

namespace RaftSim.Runtime;

/// <summary>
/// Runs queries concurrently with commands and with each other. It uses dedicated threads, because slow queries would starve the
/// thread pool, which commands need. It adds a thread only when a query is queued and all threads are busy.
/// </summary>
/// <param name="server">The server's name.</param>
internal sealed class QueryThreads(string server)
{
    private const int ThreadsMax = 256;

    private readonly object _gate = new();
    private readonly Queue<Action> _queue = new();
    private volatile ImmutableHashSet<Thread> _threads = [];
    private int _idle;
    private bool _isStopping;

    // Whether a worker was woken or started and has not checked the queue yet. That worker wakes the next one if needed.
    private bool _isWakePending;

    /// <summary>Whether the calling thread is one of these.</summary>
    public bool IsQueryThread => _threads.Contains(Thread.CurrentThread);

    /// <summary>Queues a query, which must not throw.</summary>
    public void Add(Action query)
    {
        lock (_gate)
        {
            _queue.Enqueue(query);
            EnsureWorker();
        }
    }

    /// <summary>Waits until all queries have run, and ends the threads. Nothing may be added afterwards.</summary>
    public void DrainAndStop()
    {
        lock (_gate)
        {
            _isStopping = true;
            Monitor.PulseAll(_gate);
        }

        foreach (Thread thread in _threads)
        {
            thread.Join();
        }
    }

    private void EnsureWorker()
    {
        if (_isWakePending || _isStopping || _queue.Count == 0)
        {
            return;
        }

        if (_idle > 0)
        {
            _isWakePending = true;
            Monitor.Pulse(_gate);
        }
        else if (_threads.Count < ThreadsMax)
        {
            _isWakePending = true;
            Thread thread = new(OutOfMemoryExit.Guard(Run)) { Name = $"query {server}", IsBackground = true };
            _threads = _threads.Add(thread);
            thread.UnsafeStart();
        }
    }

    private void Run()
    {
        lock (_gate)
        {
            _isWakePending = false;
        }

        while (RunNext())
        {
        }
    }

    // Returns false on shutdown. An idle thread must not retain its last query, which may reference a large, outdated state.
    private bool RunNext()
    {
        Action? query;
        lock (_gate)
        {
            while (!_queue.TryDequeue(out query))
            {
                if (_isStopping)
                {
                    return false;
                }

                _idle++;
                Monitor.Wait(_gate);
                _idle--;
                _isWakePending = false;
            }

            EnsureWorker();
        }

        query();
        return true;
    }
}
