namespace RaftSim.Runtime;

/// <summary>Measures the syncs of one server, and detects a slow disk. Thread-safe.</summary>
/// <param name="time">The clock.</param>
/// <param name="electionTimeout">The election timeout, by which a sync counts as slow.</param>
/// <param name="measured">Called with the duration of each sync, and with whether it was that of a directory.</param>
/// <param name="diskIsSlow">Called with the duration of the latest sync, at most once a minute.</param>
internal sealed class SyncMonitor(
    TimeProvider time, TimeSpan electionTimeout, Action<TimeSpan, bool> measured, Action<TimeSpan> diskIsSlow)
{
    // A sync is slow from a quarter of the election timeout. Any disk has such a sync now and then, so the warning needs slow
    // syncs in a row that add up to two election timeouts.
    private const int SlowFraction = 4;
    private const int SlowTimeouts = 2;
    private static readonly TimeSpan _warningInterval = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private TimeSpan _slowFor;
    private long? _warnedAt;

    /// <summary>A monitor for offline tools, which reports nothing.</summary>
    public static SyncMonitor None { get; } = new(TimeProvider.System, TimeSpan.Zero, static (_, _) => { }, static _ => { });

    /// <summary>Measures a sync until the result is disposed.</summary>
    public Measurement Measure(bool isDirectory = false) => new(this, time, isDirectory);

    /// <summary>Records a sync whose duration is known.</summary>
    public void Record(TimeSpan duration, bool isDirectory = false)
    {
        measured(duration, isDirectory);
        lock (_gate)
        {
            _slowFor = duration >= electionTimeout / SlowFraction ? _slowFor + duration : TimeSpan.Zero;
            if (_slowFor < electionTimeout * SlowTimeouts || (_warnedAt is { } at && time.GetElapsedTime(at) < _warningInterval))
            {
                return;
            }

            _warnedAt = time.GetTimestamp();
        }

        diskIsSlow(duration);
    }

    /// <summary>A sync in progress.</summary>
    internal readonly struct Measurement(SyncMonitor monitor, TimeProvider time, bool isDirectory) : IDisposable
    {
        private readonly long _startedAt = time.GetTimestamp();

        public void Dispose() => monitor.Record(time.GetElapsedTime(_startedAt), isDirectory);
    }
}
