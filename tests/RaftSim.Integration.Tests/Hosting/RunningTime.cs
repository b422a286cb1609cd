namespace RaftSim.Integration.Tests.Hosting;

/// <summary>
/// Virtual time for real servers: it follows real time while this process runs, and stands still while the process or its thread
/// pool does not. So no pause can expire a timeout, however long it is. Each reading is later than the one before, so no
/// measured duration is zero. The wall clock is the real one.
/// </summary>
internal sealed class RunningTime : TimeProvider
{
    private static readonly TimeSpan _beatEvery = TimeSpan.FromMilliseconds(20);

    // The time can get this far ahead of the last beat. It is well below the shortest timeout of a test.
    private static readonly long _aheadMax = System.TimestampFrequency / 10;

    // One tick of a TimeSpan.
    private static readonly long _step = Math.Max(1, System.TimestampFrequency / TimeSpan.TicksPerSecond);

    private readonly ITimer _heart;
    private long _reading;
    private Beat _last = new(System.GetTimestamp(), 0);

    private RunningTime()
    {
        _heart = System.CreateTimer(_ => Advance(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Advance();
    }

    /// <summary>The clock of this process.</summary>
    public static RunningTime Clock { get; } = new();

    /// <inheritdoc/>
    public override long GetTimestamp()
    {
        while (true)
        {
            long previous = Volatile.Read(ref _reading);
            long next = Math.Max(previous + _step, Volatile.Read(ref _last).At(System.GetTimestamp()));
            if (Interlocked.CompareExchange(ref _reading, next, previous) == previous)
            {
                return next;
            }
        }
    }

    /// <inheritdoc/>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        Alarm alarm = new(this, () => callback(state));
        alarm.Change(dueTime, period);
        return alarm;
    }

    private void Advance()
    {
        long real = System.GetTimestamp();
        Volatile.Write(ref _last, new Beat(real, _last.At(real)));
        _heart.Change(_beatEvery, Timeout.InfiniteTimeSpan);
    }

    private sealed record Beat(long Real, long Running)
    {
        public long At(long real) => Running + Math.Min(real - Real, _aheadMax);
    }

    // A real timer that waits again if it has come too early for this clock.
    private sealed class Alarm : ITimer
    {
        private readonly Lock _gate = new();
        private readonly RunningTime _time;
        private readonly Action _ring;
        private readonly ITimer _real;
        private (long Since, TimeSpan Due, TimeSpan Period) _set;

        public Alarm(RunningTime time, Action ring)
        {
            _time = time;
            _ring = ring;
            _real = System.CreateTimer(_ => Check(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (_gate)
            {
                _set = (_time.GetTimestamp(), dueTime, period == TimeSpan.Zero ? Timeout.InfiniteTimeSpan : period);
                return _real.Change(dueTime, Timeout.InfiniteTimeSpan);
            }
        }

        public void Dispose() => _real.Dispose();

        public ValueTask DisposeAsync() => _real.DisposeAsync();

        private void Check()
        {
            lock (_gate)
            {
                TimeSpan left = _set.Due - _time.GetElapsedTime(_set.Since);
                if (_set.Due == Timeout.InfiniteTimeSpan || left > TimeSpan.Zero)
                {
                    _real.Change(left > TimeSpan.Zero ? left + TimeSpan.FromMilliseconds(1) : _set.Due, Timeout.InfiniteTimeSpan);
                    return;
                }

                Change(_set.Period, _set.Period);
            }

            _ring();
        }
    }
}
