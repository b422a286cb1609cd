namespace RaftSim.Simulation;

/// <summary>The virtual time of a process.</summary>
internal sealed class SimTimeProvider(SimProcess process) : TimeProvider
{
    /// <summary>Timestamps count nanoseconds.</summary>
    public const long Frequency = 1_000_000_000;

    // The states of those that have not been awaited yet.
    private readonly List<object> _periodicTimers = [];

    public override long TimestampFrequency => Frequency;

    public override TimeZoneInfo LocalTimeZone => TimeZoneInfo.Utc;

    public override long GetTimestamp() => process.Now.Nanos;

    public override DateTimeOffset GetUtcNow() =>
        DateTimeOffset.UnixEpoch.AddTicks(process.WallClock.UnixNanos / TimeSpan.NanosecondsPerTick);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        SimTimer timer = new(process, callback, state, ExecutionContext.Capture());
        timer.Change(dueTime, period);
        if (state?.GetType().DeclaringType == typeof(PeriodicTimer))
        {
            _periodicTimers.Add(state);
        }

        return timer;
    }

    /// <summary>
    /// Must be called after each work item. The finalizer of a <see cref="PeriodicTimer"/> ends the wait for its tick, which
    /// would run the code of a crashed process on a real thread.
    /// </summary>
    public void SuppressFinalizers() => _periodicTimers.RemoveAll(RuntimeInternals.TrySuppressFinalizerOfAwaitedTimer);
}
