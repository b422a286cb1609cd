namespace RaftSim.Runtime;

/// <summary>
/// The monotonic clock of one incarnation of a server, in nanoseconds since its creation. It reads time only from a
/// <see cref="TimeProvider"/>.
/// </summary>
internal sealed class MonotonicClock
{
    private const long NanosPerMillisecond = 1_000_000;
    private const long NanosPerTick = 100;

    private static readonly Duration _correctionMin = Duration.Milliseconds(100);

    private readonly TimeProvider _time;
    private readonly long _origin;

    public MonotonicClock(TimeProvider time, bool isSystem = false)
    {
        _time = time;
        IsSystem = isSystem;
        IsManual = !isSystem && !HasSystemTimestamps(time);
        _origin = time.GetTimestamp();
        StartTime = OriginFrom(time.GetUtcNow(), default);
        WallClockOrigin = StartTime;
    }

    /// <summary>Whether this is the machine's clock, so that a thread can sleep until a deadline.</summary>
    public bool IsSystem { get; }

    /// <summary>Whether this is the fake clock of an application's test.</summary>
    public bool IsManual { get; }

    /// <summary>The wall clock at the creation of this clock. It never changes.</summary>
    public WallTime StartTime { get; }

    /// <summary>The wall clock at <see cref="MonoTime"/> 0, as of the last <see cref="SyncWallClock"/>.</summary>
    public WallTime WallClockOrigin { get; private set; }

    /// <summary>The current time.</summary>
    public MonoTime Now => new((long)((Int128)(_time.GetTimestamp() - _origin) * 1_000_000_000 / _time.TimestampFrequency));

    /// <summary>
    /// Updates the origin and returns true if the wall clock has been stepped by more than normal drift since the last update.
    /// This can happen when a machine boots with a wrong clock.
    /// </summary>
    /// <param name="now">The current time.</param>
    public bool SyncWallClock(MonoTime now)
    {
        WallTime origin = OriginFrom(_time.GetUtcNow(), now);
        if (Math.Abs((origin - WallClockOrigin).Nanos) < _correctionMin.Nanos)
        {
            return false;
        }

        WallClockOrigin = origin;
        return true;
    }

    /// <summary>Returns whether a clock measures intervals in real time, whatever date it shows.</summary>
    public static bool HasSystemTimestamps(TimeProvider time)
    {
        long before = TimeProvider.System.GetTimestamp();
        long timestamp = time.GetTimestamp();
        return before <= timestamp && timestamp <= TimeProvider.System.GetTimestamp();
    }

    private static WallTime OriginFrom(DateTimeOffset wall, MonoTime now) =>
        new(((wall - DateTimeOffset.UnixEpoch).Ticks * NanosPerTick) - now.Nanos);

    /// <summary>Waits until the signal is set or the deadline passes. May return early.</summary>
    public void Wait(Signal signal, MonoTime until)
    {
        if (until == MonoTime.Never)
        {
            signal.Wait();
            return;
        }

        long nanos = (until - Now).Nanos;
        if (nanos <= 0)
        {
            return;
        }

        // The time is rounded up, because waking before the deadline would only cost another loop iteration.
        long milliseconds = Math.Min(((nanos - 1) / NanosPerMillisecond) + 1, int.MaxValue);
        if (IsSystem)
        {
            // No thread-pool timer here, because thread-pool starvation must not delay heartbeats.
            signal.Wait((int)milliseconds);
            return;
        }

        using ITimer timer = _time.CreateTimer(
            static state => ((Signal)state!).Set(), signal, TimeSpan.FromMilliseconds(milliseconds), Timeout.InfiniteTimeSpan);

        // The clock may have jumped before the timer began.
        if (Now < until)
        {
            signal.Wait();
        }
    }
}
