namespace RaftSim.Runtime;

/// <summary>Measures thread-pool starvation, and warns about it. The server's loop polls it, so it needs no pool.</summary>
/// <param name="probe">The probe.</param>
/// <param name="electionTimeout">The election timeout. A work item that waits for half of it causes the warning.</param>
/// <param name="measured">Called with each further period of starvation.</param>
/// <param name="warn">Called with the wait so far, and again only after a minute without such a wait.</param>
internal sealed class StarvationDetector(
    ThreadPoolProbe probe, Duration electionTimeout, Action<Duration> measured, Action<Duration> warn)
{
    private static readonly Duration _pollInterval = Duration.Milliseconds(100);
    private static readonly Duration _quietPeriod = Duration.Seconds(60);

    // A pause of the process also delays the work item, but is not starvation.
    private readonly ListeningClock _running = new();
    private MonoTime _polledAt;
    private MonoTime _quietUntil;

    /// <summary>The latest time for the next poll.</summary>
    public MonoTime NextDeadline => _polledAt + _pollInterval;

    /// <inheritdoc cref="ThreadPoolProbe.Poll"/>
    public MonoTime Poll(MonoTime now)
    {
        if (now > NextDeadline + ListeningClock.Tolerance)
        {
            _running.RecordDelay(_polledAt, now);
        }

        MonoTime queuedAt = probe.Poll(now);
        Duration waited = _running.Elapsed(queuedAt, now);
        if (waited > ListeningClock.Tolerance)
        {
            measured(_running.Elapsed(MonoTime.Max(_polledAt, queuedAt + ListeningClock.Tolerance), now));
            WarnIfLong(waited, now);
        }

        _polledAt = now;
        return queuedAt;
    }

    private void WarnIfLong(Duration waited, MonoTime now)
    {
        if (waited < electionTimeout / 2)
        {
            return;
        }

        if (now >= _quietUntil)
        {
            warn(waited);
        }

        _quietUntil = now + _quietPeriod;
    }
}
