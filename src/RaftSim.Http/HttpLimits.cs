using System.ComponentModel;

namespace RaftSim.Http;

/// <summary>
/// Resource limits for clients of the HTTP API. An application that maps the endpoints itself uses its own web server's limits;
/// there, only <see cref="BodyBytesMax"/> and <see cref="RequestTimeout"/> apply, and only to request bodies.
/// </summary>
public sealed class HttpLimits
{
    /// <summary>
    /// The maximum number of concurrent connections. At the limit, a new connection waits until one closes or has been idle for
    /// 1 s. Blocking queries may use 7/8 of them. A low open-file limit of the process reduces the value. Default: 1024.
    /// </summary>
    [Description("Maximum number of connections; a new one evicts an idle one. Reduced if the open-file limit is low")]
    public int ConnectionsMax { get; set; } = 1_024;

    /// <summary>The maximum size of a request's header lines in bytes. At least 1 KiB; default: 32 KiB.</summary>
    [Description("Maximum size of a request's headers in bytes")]
    public int HeaderBytesMax { get; set; } = 32 << 10;

    /// <summary>
    /// The maximum number of bytes that are read from a body, unless an endpoint has its own limit. Default: 1 MiB.
    /// </summary>
    [Description("Maximum size of a request's body in bytes")]
    public int BodyBytesMax { get; set; } = 1 << 20;

    /// <summary>The timeout for receiving a request's headers, and separately its body. Default: 10 s.</summary>
    [Description("Timeout for receiving a request's headers, and again for its body")]
    public Duration RequestTimeout { get; set; } = Duration.Seconds(10);

    /// <summary>The time after which an idle connection is closed. Default: 2 min.</summary>
    [Description("How long an idle connection stays open")]
    public Duration IdleTimeout { get; set; } = Duration.Seconds(120);

    /// <summary>
    /// The minimum rate, in bytes per second, at which a client must send a request body and read a response, after a grace
    /// period of 5 s. 0 disables the minimum. Default: 240.
    /// </summary>
    [Description(
        "Minimum bytes per second at which a client must send a body and read a response, after the first 5s; 0 for no minimum")]
    public int BytesPerSecondMin { get; set; } = 240;

    /// <summary>Validates the limits. Returns one line per error, naming the value and the violated rule.</summary>
    public IReadOnlyList<string> Problems()
    {
        SettingErrors problems = new();
        problems.Check(ConnectionsMax > 0, nameof(ConnectionsMax), ConnectionsMax, "must be at least 1");
        problems.Check(HeaderBytesMax >= 1 << 10, nameof(HeaderBytesMax), HeaderBytesMax, "must be at least 1024");
        problems.Check(BodyBytesMax > 0, nameof(BodyBytesMax), BodyBytesMax, "must be at least 1");
        CheckTimeout(nameof(RequestTimeout), RequestTimeout);
        CheckTimeout(nameof(IdleTimeout), IdleTimeout);
        problems.Check(BytesPerSecondMin >= 0, nameof(BytesPerSecondMin), BytesPerSecondMin, "must not be negative");
        return problems.Messages;

        void CheckTimeout(string name, Duration value) => problems.Check(
            value >= Duration.Milliseconds(1) && value <= Duration.Seconds(24 * 60 * 60), name, value, "must be from 1ms to 24h");
    }
}
