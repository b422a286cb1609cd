namespace RaftSim.Http;

/// <summary>
/// Limits how much callers of the HTTP API may use of a server. A program that maps the endpoints itself has the limits
/// of its own web server. Of these limits, only <see cref="BodyBytesMax"/> and <see cref="RequestTimeout"/> apply
/// there, and only to bodies.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class HttpLimits
{
    /// <summary>
    /// The maximum number of simultaneous connections; a further one waits until one ends or is idle for 1 s. Waiting reads
    /// may use seven eighths of them. The limit is lower if the process may open only a few files. Default: 1024.
    /// </summary>
    [Description("Maximum number of connections; a further one replaces an idle one. Reduced if the limit of open files is low")]
    public int ConnectionsMax { get; set; } = 1_024;

    /// <summary>The maximum size of a request's header lines in bytes. At least 1 KiB; default: 32 KiB.</summary>
    [Description("Maximum size of a request's headers in bytes")]
    public int HeaderBytesMax { get; set; } = 32 << 10;

    /// <summary>
    /// The maximum number of bytes that are read from a body, unless an endpoint has its own limit. Default: 1 MiB.
    /// </summary>
    [Description("Maximum size of a request's body in bytes")]
    public int BodyBytesMax { get; set; } = 1 << 20;

    /// <summary>The time limit for receiving the header lines of a request, and again for its body. Default: 10 s.</summary>
    [Description("Time limit for receiving a request's headers, and again for its body")]
    public Duration RequestTimeout { get; set; } = Duration.Seconds(10);

    /// <summary>The time after which an idle connection is closed. Default: 2 min.</summary>
    [Description("How long an idle connection stays open")]
    public Duration IdleTimeout { get; set; } = Duration.Seconds(120);

    /// <summary>
    /// The minimum rate, in bytes per second, at which a caller must send a body and receive a reply, after the first 5
    /// s. A value of 0 sets no minimum. Default: 240.
    /// </summary>
    [Description(
        "Minimum bytes per second at which a caller must send a body and read a reply, after the first 5s; 0 for no minimum")]
    public int BytesPerSecondMin { get; set; } = 240;

    /// <summary>Returns the problems of the limits, each in one line that names the value and the rule.</summary>
    public IReadOnlyList<string> Problems()
    {
        SettingProblems problems = new();
        problems.Check(ConnectionsMax > 0, nameof(ConnectionsMax), ConnectionsMax, "must be at least 1");
        problems.Check(HeaderBytesMax >= 1 << 10, nameof(HeaderBytesMax), HeaderBytesMax, "must be at least 1024");
        problems.Check(BodyBytesMax > 0, nameof(BodyBytesMax), BodyBytesMax, "must be at least 1");
        CheckTimeout(nameof(RequestTimeout), RequestTimeout);
        CheckTimeout(nameof(IdleTimeout), IdleTimeout);
        problems.Check(BytesPerSecondMin >= 0, nameof(BytesPerSecondMin), BytesPerSecondMin, "must not be negative");
        return problems.Lines;

        void CheckTimeout(string name, Duration value) => problems.Check(
            value >= Duration.Milliseconds(1) && value <= Duration.Seconds(24 * 60 * 60), name, value, "must be from 1ms to 24h");
    }
}
