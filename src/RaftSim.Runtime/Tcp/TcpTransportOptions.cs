using System.Net;

namespace RaftSim.Runtime;

/// <summary>Settings of the TCP transport.</summary>
public sealed record TcpTransportOptions
{
    /// <summary>The endpoint at which to listen; with port 0 the system chooses one.</summary>
    public required IPEndPoint Listen { get; init; }

    /// <summary>The maximum number of messages queued per lane and peer. Positive; default 4096.</summary>
    public int QueueMessagesMax { get; init; } = 4_096;

    /// <summary>
    /// The maximum number of bytes queued per lane and peer, except that a single message is always accepted. Positive; default
    /// 16 MiB.
    /// </summary>
    public int QueueBytesMax { get; init; } = 16 << 20;

    /// <summary>
    /// The maximum number of messages queued per lane while connecting. All are dropped if it fails, because earlier Raft
    /// messages are of no use afterwards. Positive; default 64.
    /// </summary>
    public int ConnectingMessagesMax { get; init; } = 64;

    /// <summary>The connect timeout, including the handshake. Positive; default 2 s.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long the peer may acknowledge neither data nor keepalives before the connection counts as broken. That takes 4 s at
    /// the least. At least 1 ms; default 5 s.
    /// </summary>
    public TimeSpan WriteTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The backoff after the first failure. It doubles with each further failure, and jitter shortens it by up to half.
    /// Positive; default 50 ms.
    /// </summary>
    public TimeSpan BackoffMin { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The maximum backoff between attempts. At least <see cref="BackoffMin"/>; default 2 s.</summary>
    public TimeSpan BackoffMax { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long the connections to a server stay open while nothing is sent to it. Positive; default 5 minutes.
    /// </summary>
    public TimeSpan IdleTimeout { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// The maximum number of incoming connections. A further one evicts the oldest that has delivered nothing yet, or else the
    /// one that has been idle longest, so that unknown clients cannot lock out a server. The limit is lower if the process may
    /// open only a few files. Positive; default 1024.
    /// </summary>
    public int IncomingMax { get; init; } = 1_024;

    /// <summary>
    /// The maximum number of bytes that incomplete frames hold, for all incoming connections together. When more are
    /// needed, the connection with the oldest such frame is closed; those that have delivered nothing yet go first. At
    /// least 16 MiB, the largest message; default 128 MiB.
    /// </summary>
    public long IncomingFrameBytesMax { get; init; } = 128 << 20;

    /// <summary>
    /// How long an incoming connection may take for its first frame, and for the rest of each frame that has begun. A
    /// large frame only has to make progress. The connection is closed at most a quarter of this time later. At least 1
    /// ms; default 10 s.
    /// </summary>
    public TimeSpan FrameTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The maximum number of incoming connections with a reader thread of their own. The others share one thread for each
    /// lane. Not negative; default 16, enough for nine servers.
    /// </summary>
    public int ReaderThreadsMax { get; init; } = 16;

    /// <summary>
    /// The certificates with which servers authenticate each other (mTLS), if <see cref="TlsOptions.Rpc"/> is on;
    /// <see langword="null"/> for connections without TLS. The caller disposes them.
    /// </summary>
    public TlsCertificates? Certificates { get; init; }

    /// <summary>
    /// The maximum number of addresses with their own queues: enough for the largest cluster, and for the old addresses of
    /// servers that have moved.
    /// </summary>
    internal int PeersMax { get; init; } = 2 * Limits.ConfigurationServersMax;

    /// <summary>
    /// The system clock: it advances by itself, and never faster than real time. Tests use one that stops while their process
    /// is stalled.
    /// </summary>
    internal TimeProvider SystemTime { get; init; } = TimeProvider.System;

    /// <summary>Resolves a host name.</summary>
    internal Func<string, Task<IPAddress[]>> Resolve { get; init; } = DnsResolver.ResolveAsync;

    /// <summary>
    /// Performs the HTTP upgrade on a new connection to an address; <see langword="null"/> for a transport without WebSockets.
    /// </summary>
    internal Func<Stream, ServerAddress, CancellationToken, Task<WebSocketConnection>>? UpgradeToWebSocket { get; init; }

    /// <summary>
    /// Throws <see cref="ArgumentException"/> with the value and the rule when a setting is out of range.
    /// </summary>
    public void Validate() => Check().ThrowIfAny();

    /// <summary>Returns the validation errors, one line each with the value and the rule.</summary>
    public IReadOnlyList<string> Problems() => Check().Messages;

    private SettingErrors Check()
    {
        SettingErrors problems = new();
        problems.Check(Listen is not null, nameof(Listen), null, "must be given");
        problems.Check(QueueMessagesMax > 0, nameof(QueueMessagesMax), QueueMessagesMax, "must be positive");
        problems.Check(QueueBytesMax > 0, nameof(QueueBytesMax), QueueBytesMax, "must be positive");
        problems.Check(ConnectingMessagesMax > 0, nameof(ConnectingMessagesMax), ConnectingMessagesMax, "must be positive");
        problems.Check(ConnectTimeout > TimeSpan.Zero, nameof(ConnectTimeout), ConnectTimeout, "must be positive");
        problems.Check(WriteTimeout.TotalMilliseconds is >= 1 and <= int.MaxValue,
            nameof(WriteTimeout), WriteTimeout, "must be at least a millisecond");
        problems.Check(BackoffMin > TimeSpan.Zero, nameof(BackoffMin), BackoffMin, "must be positive");
        problems.Check(BackoffMax >= BackoffMin, nameof(BackoffMax), BackoffMax, $"must be at least {BackoffMin}");
        problems.Check(IdleTimeout > TimeSpan.Zero, nameof(IdleTimeout), IdleTimeout, "must be positive");
        problems.Check(IncomingMax > 0, nameof(IncomingMax), IncomingMax, "must be positive");
        problems.Check(IncomingFrameBytesMax >= Limits.MessageBytesMax, nameof(IncomingFrameBytesMax), IncomingFrameBytesMax,
            $"must be at least {Limits.MessageBytesMax}");
        problems.Check(FrameTimeout.TotalMilliseconds is >= 1 and <= int.MaxValue,
            nameof(FrameTimeout), FrameTimeout, "must be at least a millisecond");
        problems.Check(ReaderThreadsMax >= 0, nameof(ReaderThreadsMax), ReaderThreadsMax, "must not be negative");
        return problems;
    }
}
