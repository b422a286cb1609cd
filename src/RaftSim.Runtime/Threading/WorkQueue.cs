using System.Diagnostics.CodeAnalysis;

namespace RaftSim.Runtime;

/// <summary>
/// A single-consumer queue whose consumer blocks without spinning: a commit wakes several threads, and spinning ones would
/// compete for the CPU.
/// </summary>
/// <typeparam name="T">The type of the items.</typeparam>
internal sealed class WorkQueue<T>
{
    private readonly Queue<T> _items = new();
    private readonly Lock _gate = new();
    private readonly Signal _added = new();
    private bool _isComplete;
    private bool _isConsumerWaiting;
    private volatile Thread? _borrower;

    // The timeouts of the consumer's next and current waits, in milliseconds.
    private int _nextTimeout = Timeout.Infinite;
    private int _currentTimeout = Timeout.Infinite;

    /// <summary>The number of queued items.</summary>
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

    /// <summary>Whether the calling thread has the consumer's place, through <see cref="TryBorrow"/>.</summary>
    public bool IsBorrowedByCurrentThread => _borrower == Thread.CurrentThread;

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

    /// <summary>Wakes the consumer if the queue is not empty.</summary>
    public void Wake()
    {
        if (Count > 0)
        {
            _added.Set();
        }
    }

    /// <summary>
    /// Ensures that the consumer takes the queued items within the given time. While these calls keep coming, it polls at that
    /// interval instead of being woken for each item.
    /// </summary>
    public void WakeWithin(int milliseconds)
    {
        lock (_gate)
        {
            if (_items.Count == 0)
            {
                return;
            }

            _nextTimeout = milliseconds;
            if (_currentTimeout != Timeout.Infinite)
            {
                return;
            }
        }

        _added.Set();
    }

    /// <summary>Stops accepting items. Queued items are still delivered.</summary>
    public void Complete()
    {
        lock (_gate)
        {
            _isComplete = true;
        }

        _added.Set();
    }

    /// <summary>Returns true if <see cref="TryTake"/> would not block. Otherwise waits at most the given time.</summary>
    public bool WaitToTake(int milliseconds)
    {
        lock (_gate)
        {
            if (_items.Count > 0 || _isComplete)
            {
                return true;
            }
        }

        _added.Wait(milliseconds);
        return false;
    }

    /// <summary>Waits for the next item; false when there will be none. Only one thread may call this.</summary>
    public bool TryTake([MaybeNullWhen(false)] out T item)
    {
        while (true)
        {
            lock (_gate)
            {
                _isConsumerWaiting = _borrower is not null || (_items.Count == 0 && !_isComplete);
                if (!_isConsumerWaiting)
                {
                    return _items.TryDequeue(out item);
                }

                _currentTimeout = _nextTimeout;
                _nextTimeout = Timeout.Infinite;
            }

            _added.Wait(_currentTimeout);
        }
    }

    /// <summary>
    /// Takes the next item in the consumer's place, if the consumer waits in <see cref="TryTake"/> and the item meets a
    /// condition. No other thread then gets an item until <see cref="Return"/>.
    /// </summary>
    public bool TryBorrow(Predicate<T> condition, [MaybeNullWhen(false)] out T item)
    {
        lock (_gate)
        {
            bool isAvailable = _isConsumerWaiting && (_borrower is null || IsBorrowedByCurrentThread);
            if (!isAvailable || !_items.TryPeek(out item) || !condition(item))
            {
                item = default;
                return false;
            }

            _borrower = Thread.CurrentThread;
            return _items.TryDequeue(out item);
        }
    }

    /// <summary>Gives the consumer its place back, if the calling thread has it.</summary>
    public void Return()
    {
        if (!IsBorrowedByCurrentThread)
        {
            return;
        }

        lock (_gate)
        {
            _borrower = null;
            if (_items.Count == 0 && !_isComplete)
            {
                return;
            }
        }

        _added.Set();
    }

    /// <summary>Returns the next item without removing it; false if the queue is empty.</summary>
    public bool TryPeek([MaybeNullWhen(false)] out T item)
    {
        lock (_gate)
        {
            return _items.TryPeek(out item);
        }
    }
}
