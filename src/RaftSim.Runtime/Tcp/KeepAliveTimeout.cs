namespace RaftSim.Runtime;

/// <summary>
/// Detects that nothing arrives on a connection with keepalives. It counts the ticks of a timer instead of reading a clock, so
/// that a pause of this process does not count against the peer. Thread-safe.
/// </summary>
/// <param name="writeTimeout"><see cref="TcpTransportOptions.WriteTimeout"/>.</param>
internal sealed class KeepAliveTimeout(TimeSpan writeTimeout)
{
    /// <summary>The time between keepalives. It is part of the protocol, so servers may have different timeouts.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private const int TicksMin = 5;

    private readonly int _ticksMax = Math.Max(TicksMin, (int)Math.Ceiling(writeTimeout / Interval));
    private int _ticks;

    /// <summary>Why the connection is closed after the timeout.</summary>
    public string Reason => $"no keepalive arrived for {(Interval * _ticksMax).TotalSeconds:0} s";

    /// <summary>Restarts the timeout, because bytes have arrived.</summary>
    public void Reset() => Volatile.Write(ref _ticks, 0);

    /// <summary>Counts one <see cref="Interval"/>, and returns whether the timeout has expired.</summary>
    public bool Tick() => Interlocked.Increment(ref _ticks) >= _ticksMax;
}
