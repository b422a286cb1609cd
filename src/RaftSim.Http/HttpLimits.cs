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
    [Setting(SettingGroup.HttpLimits,
        "Maximum number of connections; a new one evicts an idle one. Reduced if the open-file limit is low", Min = 1)]
    public int ConnectionsMax { get; set; } = 1_024;

    /// <summary>The maximum size of a request's header lines in bytes. At least 1 KiB; default: 32 KiB.</summary>
    [Setting(SettingGroup.HttpLimits, "Maximum size of a request's headers in bytes", Min = 1 << 10, Placeholder = "BYTES")]
    public int HeaderBytesMax { get; set; } = 32 << 10;

    /// <summary>
    /// The maximum number of bytes that are read from a body, unless an endpoint has its own limit. Default: 1 MiB.
    /// </summary>
    [Setting(SettingGroup.HttpLimits, "Maximum size of a request's body in bytes", Min = 1, Placeholder = "BYTES")]
    public int BodyBytesMax { get; set; } = 1 << 20;

    /// <summary>The timeout for receiving a request's headers, and separately its body. Default: 10 s.</summary>
    [Setting(SettingGroup.HttpLimits, "Timeout for receiving a request's headers, and again for its body",
        Min = "1ms", Max = "24h")]
    public Duration RequestTimeout { get; set; } = Duration.Seconds(10);

    /// <summary>The time after which an idle connection is closed. Default: 2 min.</summary>
    [Setting(SettingGroup.HttpLimits, "How long an idle connection stays open", Min = "1ms", Max = "24h")]
    public Duration IdleTimeout { get; set; } = Duration.Seconds(120);

    /// <summary>
    /// The minimum rate, in bytes per second, at which a client must send a request body and read a response, after a grace
    /// period of 5 s. 0 disables the minimum. Default: 240.
    /// </summary>
    [Setting(SettingGroup.HttpLimits,
        "Minimum bytes per second at which a client must send a body and read a response, after the first 5s; 0 for no minimum",
        Min = 0, Placeholder = "BYTES")]
    public int BytesPerSecondMin { get; set; } = 240;

    /// <summary>Validates the limits. Returns one line per error, naming the value and the violated rule.</summary>
    public IReadOnlyList<string> Problems()
    {
        SettingErrors problems = new();
        SettingRanges<HttpLimits>.Check(this, problems);
        return problems.Messages;
    }
}
