namespace RaftSim.Runtime;

/// <summary>Measures the syncs of one server, and detects a slow disk. Thread-safe.</summary>
/// <param name="clock">The clock.</param>
/// <param name="stalls">The server's own stalls, which do not count against the disk.</param>
/// <param name="electionTimeout">The election timeout, by which a sync counts as slow.</param>
/// <param name="measured">Called with the duration of each sync, and with whether it was that of a directory.</param>
/// <param name="diskIsSlow">Called with the duration of the latest sync, at most once a minute.</param>
internal sealed class SyncMonitor(
    MonotonicClock clock, StallMonitor stalls, TimeSpan electionTimeout, Action<TimeSpan, bool> measured,
    Action<TimeSpan> diskIsSlow)
{
    // A sync is slow from a quarter of the election timeout. Any disk has such a sync now and then, so the warning needs slow
    // syncs in a row that add up to two election timeouts.
    private const int SlowFraction = 4;
    private const int SlowTimeouts = 2;
    private static readonly Duration _warningInterval = Duration.Seconds(60);

    private readonly Lock _gate = new();
    private TimeSpan _slowFor;
    private MonoTime? _warnedAt;

    /// <summary>A monitor for offline tools, which reports nothing.</summary>
    public static SyncMonitor None { get; } =
        new(new(TimeProvider.System), new(), TimeSpan.Zero, static (_, _) => { }, static _ => { });

    /// <summary>Measures a sync until the result is disposed.</summary>
    public Measurement Measure(bool isDirectory = false) => new(this, clock.Now, isDirectory);

    private void Record(MonoTime startedAt, bool isDirectory)
    {
        MonoTime now = clock.Now;
        measured((now - startedAt).ToTimeSpan(), isDirectory);
        TimeSpan duration = stalls.Elapsed(startedAt, now).ToTimeSpan();
        lock (_gate)
        {
            _slowFor = duration >= electionTimeout / SlowFraction ? _slowFor + duration : TimeSpan.Zero;
            if (_slowFor < electionTimeout * SlowTimeouts || now - _warnedAt < _warningInterval)
            {
                return;
            }

            _warnedAt = now;
        }

        diskIsSlow(duration);
    }

    /// <summary>A sync in progress.</summary>
    internal readonly struct Measurement(SyncMonitor monitor, MonoTime startedAt, bool isDirectory) : IDisposable
    {
        public void Dispose() => monitor.Record(startedAt, isDirectory);
    }
}
