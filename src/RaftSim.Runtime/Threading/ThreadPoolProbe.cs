namespace RaftSim.Runtime;

/// <summary>Detects thread-pool starvation with an empty work item. One thread at a time may poll it.</summary>
/// <param name="queue">Queues a work item; <see langword="null"/> for the thread pool.</param>
internal sealed class ThreadPoolProbe(Action<IThreadPoolWorkItem>? queue = null) : IThreadPoolWorkItem
{
    private readonly Action<IThreadPoolWorkItem> _queue =
        queue ?? (static item => ThreadPool.UnsafeQueueUserWorkItem(item, preferLocal: false));

    private volatile bool _isQueued;
    private MonoTime _queuedAt;

    /// <summary>
    /// Returns since when the work item has waited, for <see cref="ListeningClock.RecordDelay"/>. If it has run, returns
    /// <paramref name="now"/> and queues it again, at most once per <see cref="ListeningClock.Tolerance"/>.
    /// </summary>
    public MonoTime Poll(MonoTime now)
    {
        if (_isQueued)
        {
            return _queuedAt;
        }

        if (now - _queuedAt >= ListeningClock.Tolerance)
        {
            _queuedAt = now;
            _isQueued = true;
            _queue(this);
        }

        return now;
    }

    void IThreadPoolWorkItem.Execute() => _isQueued = false;
}
