namespace RaftSim;

/// <summary>
/// Measures time without this server's own stalls, for timeouts that judge a peer or a disk. A server stalls while work that it
/// needs in order to listen is overdue: its process is paused, its loop is late, or its thread pool is starved. Not thread-safe.
/// </summary>
/// <remarks>
/// It may only delay a verdict against others. Whatever relies on a recent response, such as a lease, must count real time.
/// </remarks>
internal sealed class ListeningClock
{
    /// <summary>This much of every delay counts as listening, so timeouts also expire on a server that is always late.</summary>
    public static readonly Duration Tolerance = Duration.Milliseconds(50);

    // Older stalls count as listening.
    private const int StallsMax = 256;

    // In order, without overlaps.
    private readonly List<(MonoTime Start, MonoTime End)> _stalls = [];

    /// <summary>Records that work which was due at a time has not run before <paramref name="now"/>.</summary>
    /// <param name="due">When it was due. The same work may be reported repeatedly while it waits.</param>
    /// <param name="now">The time; never earlier than in the previous call.</param>
    public void RecordDelay(MonoTime due, MonoTime now)
    {
        MonoTime start = due + Tolerance;
        if (start >= now)
        {
            return;
        }

        while (_stalls.Count > 0 && _stalls[^1].End >= start)
        {
            start = MonoTime.Min(start, _stalls[^1].Start);
            _stalls.RemoveAt(_stalls.Count - 1);
        }

        if (_stalls.Count == StallsMax)
        {
            _stalls.RemoveAt(0);
        }

        _stalls.Add((start, now));
    }

    /// <summary>Returns for how long the server listened between two times.</summary>
    public Duration Elapsed(MonoTime since, MonoTime now) => now - since - Stalled(since, now);

    /// <summary>Returns <see langword="null"/> for an event that never happened, so that every comparison is false.</summary>
    public Duration? Elapsed(MonoTime? since, MonoTime now) => since is { } time ? Elapsed(time, now) : null;

    /// <summary>Returns when a timeout expires, unless the server stalls again.</summary>
    public MonoTime Deadline(MonoTime since, Duration timeout) => since + timeout + Stalled(since, MonoTime.Never);

    private Duration Stalled(MonoTime since, MonoTime until)
    {
        Duration sum = Duration.Zero;
        for (int i = _stalls.Count - 1; i >= 0 && _stalls[i].End > since; i--)
        {
            MonoTime start = MonoTime.Max(_stalls[i].Start, since);
            MonoTime end = MonoTime.Min(_stalls[i].End, until);
            if (start < end)
            {
                sum += end - start;
            }
        }

        return sum;
    }
}
