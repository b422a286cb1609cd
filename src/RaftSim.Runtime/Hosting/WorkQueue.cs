using System.Diagnostics.CodeAnalysis;

namespace RaftSim.Runtime;

/// <summary>
/// Passes work to one thread, which waits without spinning: a commit wakes several threads, and threads that spin take the
/// processor from each other.
/// </summary>
/// <typeparam name="T">The type of the items.</typeparam>
internal sealed class WorkQueue<T>
{
    private readonly Queue<T> _items = new();
    private readonly Lock _gate = new();
    private readonly Signal _added = new();
    private bool _isComplete;

    // How long the thread's next wait and its current one last, in milliseconds.
    private int _nextWait = Timeout.Infinite;
    private int _wait = Timeout.Infinite;

    /// <summary>The number of waiting items.</summary>
    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _items.Count;
            }
        }
    }

    /// <summary>Adds an item; false after <see cref="Complete"/>.</summary>
    /// <param name="item">The item.</param>
    /// <param name="wakes">Whether to wake the thread. Otherwise, <see cref="Wake"/> must follow.</param>
    public bool TryAdd(in T item, bool wakes = true)
    {
        lock (_gate)
        {
            if (_isComplete)
            {
                return false;
            }

            _items.Enqueue(item);
        }

        if (wakes)
        {
            _added.Set();
        }

        return true;
    }

    /// <summary>Wakes the thread if items wait.</summary>
    public void Wake()
    {
        if (Count > 0)
        {
            _added.Set();
        }
    }

    /// <summary>
    /// Lets the thread take the waiting items within a limit. While these calls keep coming, it looks for items at that interval
    /// and is not woken for each one.
    /// </summary>
    public void WakeWithin(int milliseconds)
    {
        lock (_gate)
        {
            if (_items.Count == 0)
            {
                return;
            }

            _nextWait = milliseconds;
            if (_wait != Timeout.Infinite)
            {
                return;
            }
        }

        _added.Set();
    }

    /// <summary>Accepts no further items. Those that wait are still taken.</summary>
    public void Complete()
    {
        lock (_gate)
        {
            _isComplete = true;
        }

        _added.Set();
    }

    /// <summary>Waits for the next item; false when there will be none. Only one thread may call this.</summary>
    public bool TryTake([MaybeNullWhen(false)] out T item)
    {
        while (true)
        {
            lock (_gate)
            {
                if (_items.Count > 0 || _isComplete)
                {
                    return _items.TryDequeue(out item);
                }

                (_wait, _nextWait) = (_nextWait, Timeout.Infinite);
            }

            _added.Wait(_wait);
        }
    }

    /// <summary>Returns the next item without taking it; false if none waits.</summary>
    public bool TryPeek([MaybeNullWhen(false)] out T item)
    {
        lock (_gate)
        {
            return _items.TryPeek(out item);
        }
    }
}
