namespace RaftSim.Testing;

/// <summary>The virtual time of a simulated cluster, for the code of one client or job.</summary>
internal sealed class SimulatedTime(ClusterDriver cluster, SimulatedCodeRunner runner) : TimeProvider
{
    // The wall clock of the simulator's servers begins there, too.
    private static readonly DateTimeOffset _origin = new(2024, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override TimeZoneInfo LocalTimeZone => TimeZoneInfo.Utc;

    public override DateTimeOffset GetUtcNow() => _origin + cluster.Elapsed;

    public override long GetTimestamp() => cluster.Elapsed.Ticks;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        SimulatedTimer timer = new(cluster, runner, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }

    private sealed class SimulatedTimer(ClusterDriver cluster, SimulatedCodeRunner runner, TimerCallback callback, object? state)
        : ITimer
    {
        // Identifies the scheduled event that may still fire; null while the timer is stopped.
        private object? _armed;
        private TimeSpan _period;
        private bool _isDisposed;

        private WakeSource Source => state switch
        {
            CancellationTokenSource => WakeSource.Cancellation,
            _ => _period > TimeSpan.Zero ? WakeSource.PeriodicTimer : WakeSource.Awaited,
        };

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            if (_isDisposed)
            {
                return false;
            }

            Disarm();
            _period = period;
            if (dueTime != Timeout.InfiniteTimeSpan && runner.CheckThread())
            {
                Arm(dueTime);
            }

            return true;
        }

        public void Dispose()
        {
            _isDisposed = true;
            Disarm();

            // The state of a delay's timer is its task.
            if (state is Task { IsCanceled: true })
            {
                runner.RecordCancellation();
            }
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }

        private void Fire()
        {
            Disarm();
            if (Source == WakeSource.PeriodicTimer)
            {
                Arm(_period);
                runner.Tick(() => callback(state));
            }
            else
            {
                runner.Resume(() => callback(state));
            }
        }

        private void Arm(TimeSpan dueTime)
        {
            object armed = new();
            _armed = armed;
            runner.CountPending(Source, 1);
            cluster.After((int)Math.Min(Math.Ceiling(dueTime.TotalMilliseconds), int.MaxValue), () =>
            {
                if (armed == _armed)
                {
                    Fire();
                }
            });
        }

        private void Disarm()
        {
            if (Interlocked.Exchange(ref _armed, null) is not null)
            {
                runner.CountPending(Source, -1);
            }
        }
    }
}
