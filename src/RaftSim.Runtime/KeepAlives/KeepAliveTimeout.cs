namespace RaftSim.Runtime;

/// <summary>Detects that nothing arrives on a connection.</summary>
/// <param name="writeTimeout"><see cref="TcpTransportOptions.WriteTimeout"/>.</param>
/// <param name="time">Stands still while the connection cannot be read.</param>
internal sealed class KeepAliveTimeout(TimeSpan writeTimeout, ListeningTime time)
{
    /// <summary>The time between keepalives. It is part of the protocol, so servers may have different timeouts.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private const int IntervalsMin = 5;

    private readonly TimeSpan _timeout = Interval * Math.Max(IntervalsMin, Math.Ceiling(writeTimeout / Interval));
    private bool _isReset = true;
    private long _resetSeenAt;

    /// <summary>Why the connection is closed after the timeout.</summary>
    public string Reason => $"no keepalive arrived for {_timeout.TotalSeconds:0} s";

    /// <summary>Restarts the timeout, because bytes have arrived. Called by any thread.</summary>
    public void Reset() => Volatile.Write(ref _isReset, true);

    /// <summary>Returns whether the timeout has expired. Called every <see cref="Interval"/>.</summary>
    public bool Tick()
    {
        if (Interlocked.Exchange(ref _isReset, false))
        {
            _resetSeenAt = time.GetTimestamp();
        }

        // The bytes arrived up to one interval before the reset was seen.
        return time.GetElapsedTime(_resetSeenAt) >= _timeout - Interval;
    }
}
