namespace RaftSim.Runtime;

/// <summary>A copy-on-write list of callbacks, so that invoking them needs no lock.</summary>
/// <typeparam name="T">The type of the callbacks.</typeparam>
internal sealed class Observers<T>
    where T : class
{
    private readonly Lock _gate = new();
    private T[] _all = [];

    /// <summary>All callbacks, in the order in which they were added.</summary>
    public IReadOnlyList<T> All => Volatile.Read(ref _all);

    /// <summary>Adds a callback until the result is disposed.</summary>
    public IDisposable Add(T observer)
    {
        ArgumentNullException.ThrowIfNull(observer);
        lock (_gate)
        {
            _all = [.. _all, observer];
        }

        return new Subscription(this, observer);
    }

    private void Remove(T observer)
    {
        lock (_gate)
        {
            int index = Array.IndexOf(_all, observer);
            if (index >= 0)
            {
                _all = [.. _all[..index], .. _all[(index + 1)..]];
            }
        }
    }

    private sealed class Subscription(Observers<T> observers, T observer) : IDisposable
    {
        private Observers<T>? _observers = observers;

        public void Dispose() => Interlocked.Exchange(ref _observers, null)?.Remove(observer);
    }
}
