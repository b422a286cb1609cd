namespace RaftSim.DotNext;

/// <summary>The timeouts of DotNext's connections.</summary>
/// <param name="Election">The election timeout, from which they derive.</param>
internal readonly record struct RpcTimeouts(TimeSpan Election)
{
    // 1 Mbit/s.
    private const double BytesPerSecondMin = 128 << 10;

    /// <summary>
    /// The timeout for a small request, and the idle timeout within a large one. A candidate waits for all responses, so this
    /// must be shorter than the time until the next candidate campaigns.
    /// </summary>
    public TimeSpan Response => Election * 0.8;

    /// <summary>How long one request waits for a connection. It is short for the same reason.</summary>
    public TimeSpan ConnectWait => Election / 2;

    /// <summary>
    /// The connect timeout, which may span several requests. Connecting takes three round trips, or five with TLS.
    /// </summary>
    public TimeSpan Connect => Election * 2;

    /// <summary>Returns the timeout for a request of this size.</summary>
    public TimeSpan ForRequest(long bytes) => Response + TimeSpan.FromSeconds(bytes / BytesPerSecondMin);
}
