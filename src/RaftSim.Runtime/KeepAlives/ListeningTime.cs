namespace RaftSim.Runtime;

/// <summary>
/// A <see cref="ListeningClock"/> as a <see cref="TimeProvider"/>. It stands still while <see cref="RunTimers"/> is overdue,
/// which fires its timers. Thread-safe.
/// </summary>
/// <param name="system">The system clock.</param>
/// <param name="pool">If given, time also stands still while the thread pool is starved, and timers fire there.</param>
internal sealed class ListeningTime(TimeProvider system, ThreadPoolProbe? pool = null) : TimeProvider
{
    // Up to this much of a pause goes unnoticed, and a timer that another thread sets may be late by as much.
    private static readonly Duration _interval = Duration.Milliseconds(200);

    private readonly Lock _gate = new();
    private readonly MonotonicClock _system = new(system);
    private readonly ListeningClock _listening = new();
    private readonly Dictionary<Timer, (TimeSpan DueAt, TimeSpan Period)> _timers = [];
    private MonoTime _ranAt;
    private MonoTime _readAt;
    private Duration _listened;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => Read().Ticks;

    /// <summary>Returns for how long this clock has stood still, in total.</summary>
    public TimeSpan GetStalledTime()
    {
        lock (_gate)
        {
            TimeSpan listened = Read();
            return (_readAt - default(MonoTime)).ToTimeSpan() - listened;
        }
    }

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        Timer timer = new(this, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Fires the timers that are due, and returns the time until the next call.</summary>
    public TimeSpan RunTimers()
    {
        List<Timer> due = [];
        TimeSpan sleep = _interval.ToTimeSpan();
        lock (_gate)
        {
            TimeSpan now = Read();
            _ranAt = _readAt;
            foreach ((Timer timer, (TimeSpan dueAt, _)) in _timers)
            {
                if (dueAt <= now)
                {
                    due.Add(timer);
                }
                else if (dueAt - now < sleep)
                {
                    sleep = dueAt - now;
                }
            }

            due.ForEach(timer => timer.Change(_timers[timer].Period, _timers[timer].Period));
        }

        foreach (Timer timer in due)
        {
            if (pool is null)
            {
                timer.Fire();
            }
            else
            {
                _ = Task.Run(timer.Fire);
            }
        }

        // A callback may have set a timer. Socket.Select rounds down to milliseconds.
        return due.Count > 0 ? TimeSpan.Zero : sleep + TimeSpan.FromMilliseconds(1);
    }

    private TimeSpan Read()
    {
        lock (_gate)
        {
            MonoTime now = _system.Now;
            _listening.RecordDelay(_ranAt + _interval, now);
            if (pool is not null)
            {
                _listening.RecordDelay(pool.Poll(now), now);
            }

            _listened += _listening.Elapsed(_readAt, now);
            _readAt = now;
            return _listened.ToTimeSpan();
        }
    }

    private sealed class Timer(ListeningTime time, TimerCallback callback, object? state) : ITimer
    {
        private bool _isDisposed;

        public void Fire() => callback(state);

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (time._gate)
            {
                if (_isDisposed)
                {
                    return false;
                }

                if (dueTime == Timeout.InfiniteTimeSpan)
                {
                    time._timers.Remove(this);
                }
                else
                {
                    time._timers[this] = (time.Read() + dueTime, period > TimeSpan.Zero ? period : Timeout.InfiniteTimeSpan);
                }
            }

            return true;
        }

        public void Dispose()
        {
            lock (time._gate)
            {
                _isDisposed = true;
                time._timers.Remove(this);
            }
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
