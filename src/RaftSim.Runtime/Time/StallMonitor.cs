namespace RaftSim.Runtime;

/// <summary>A server's <see cref="ListeningClock"/> for the threads of its disk and its engine. Thread-safe.</summary>
internal sealed class StallMonitor
{
    private readonly Lock _gate = new();
    private readonly ListeningClock _listening = new();
    private MonoTime _handledAt;
    private MonoTime _dueAt = MonoTime.Never;

    /// <summary>Records when the loop's next iteration is due.</summary>
    public void ExpectIteration(MonoTime deadline)
    {
        lock (_gate)
        {
            _dueAt = MonoTime.Max(deadline, _handledAt);
        }
    }

    /// <summary>Records that an iteration begins, and since when a work item has waited for the thread pool.</summary>
    public void BeginIteration(MonoTime poolWaitsSince, MonoTime now)
    {
        lock (_gate)
        {
            _listening.RecordDelay(MonoTime.Min(_dueAt, poolWaitsSince), now);
            _handledAt = now;
            _dueAt = now;
        }
    }

    /// <summary>Whether the loop is late for its next iteration, or in its present one.</summary>
    public bool IsStalled(MonoTime now)
    {
        lock (_gate)
        {
            return now > _dueAt + ListeningClock.Tolerance;
        }
    }

    /// <inheritdoc cref="ListeningClock.Elapsed(MonoTime, MonoTime)"/>
    public Duration Elapsed(MonoTime since, MonoTime now)
    {
        lock (_gate)
        {
            // After a pause, the caller may run before the loop has recorded it.
            MonoTime listenedUntil = MonoTime.Min(now, _dueAt + ListeningClock.Tolerance);
            return _listening.Elapsed(since, MonoTime.Max(since, listenedUntil));
        }
    }
}
