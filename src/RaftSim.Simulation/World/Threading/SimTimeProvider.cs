namespace RaftSim.Simulation;

/// <summary>The virtual time of a process.</summary>
internal sealed class SimTimeProvider(SimProcess process) : TimeProvider
{
    /// <summary>Timestamps count nanoseconds.</summary>
    public const long Frequency = 1_000_000_000;

    public override long TimestampFrequency => Frequency;

    public override TimeZoneInfo LocalTimeZone => TimeZoneInfo.Utc;

    public override long GetTimestamp() => process.Now.Nanos;

    public override DateTimeOffset GetUtcNow() =>
        DateTimeOffset.UnixEpoch.AddTicks(process.WallClock.UnixNanos / TimeSpan.NanosecondsPerTick);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        SimTimer timer = new(process, callback, state, ExecutionContext.Capture());
        timer.Change(dueTime, period);
        return timer;
    }
}
