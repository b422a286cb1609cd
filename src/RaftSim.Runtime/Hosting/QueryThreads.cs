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
    private readonly Queue<Action> _waiting = new();
    private volatile ImmutableHashSet<Thread> _threads = [];
    private int _idle;
    private bool _isFinishing;

    // Whether a worker was woken or started and has not checked the queue yet. That worker wakes the next one if needed.
    private bool _isThreadComing;

    /// <summary>Whether the calling thread is one of these.</summary>
    public bool IsCalling => _threads.Contains(Thread.CurrentThread);

    /// <summary>Queues a query, which must not throw.</summary>
    public void Add(Action query)
    {
        lock (_gate)
        {
            _waiting.Enqueue(query);
            CallThread();
        }
    }

    /// <summary>Waits until all queries have run, and ends the threads. Nothing may be added afterwards.</summary>
    public void Finish()
    {
        lock (_gate)
        {
            _isFinishing = true;
            Monitor.PulseAll(_gate);
        }

        foreach (Thread thread in _threads)
        {
            thread.Join();
        }
    }

    private void CallThread()
    {
        if (_isThreadComing || _isFinishing || _waiting.Count == 0)
        {
            return;
        }

        if (_idle > 0)
        {
            _isThreadComing = true;
            Monitor.Pulse(_gate);
        }
        else if (_threads.Count < ThreadsMax)
        {
            _isThreadComing = true;
            Thread thread = new(Run) { Name = $"query {server}", IsBackground = true };
            _threads = _threads.Add(thread);
            thread.UnsafeStart();
        }
    }

    private void Run()
    {
        lock (_gate)
        {
            _isThreadComing = false;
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
            while (!_waiting.TryDequeue(out query))
            {
                if (_isFinishing)
                {
                    return false;
                }

                _idle++;
                Monitor.Wait(_gate);
                _idle--;
                _isThreadComing = false;
            }

            CallThread();
        }

        query();
        return true;
    }
}
