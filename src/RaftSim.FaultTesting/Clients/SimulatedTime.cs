namespace RaftSim.Testing;

/// <summary>The virtual time of a simulated cluster, for one client's code.</summary>
internal sealed class SimulatedTime(ClusterDriver cluster, ClientCodeHost host) : TimeProvider
{
    // The wall clock of the simulator's servers begins there, too.
    private static readonly DateTimeOffset _origin = new(2024, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override TimeZoneInfo LocalTimeZone => TimeZoneInfo.Utc;

    public override DateTimeOffset GetUtcNow() => _origin + cluster.Elapsed;

    public override long GetTimestamp() => cluster.Elapsed.Ticks;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        SimulatedTimer timer = new(cluster, host, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    private sealed class SimulatedTimer(ClusterDriver cluster, ClientCodeHost host, Action callback) : ITimer
    {
        // Identifies the scheduled event that may still fire; null while the timer is stopped.
        private object? _armed;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            Dispose();
            if (dueTime != Timeout.InfiniteTimeSpan && host.TryAddPending())
            {
                object armed = _armed = new();
                cluster.After((int)Math.Min(Math.Ceiling(dueTime.TotalMilliseconds), int.MaxValue), () => Fire(armed, period));
            }

            return true;
        }

        public void Dispose()
        {
            if (Interlocked.Exchange(ref _armed, null) is not null)
            {
                host.RemovePending();
            }
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }

        private void Fire(object armed, TimeSpan period)
        {
            if (armed == _armed)
            {
                host.Resume(() =>
                {
                    Change(period > TimeSpan.Zero ? period : Timeout.InfiniteTimeSpan, period);
                    callback();
                });
            }
        }
    }
}
