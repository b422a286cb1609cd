using Microsoft.Extensions.Logging;
using RaftSim.Runtime;

namespace RaftSim.Http;

/// <summary>The log messages of the WebSocket transport.</summary>
internal static partial class WebSocketLog
{
    /// <summary>Returns the logger, which is that of the connections.</summary>
    public static ILogger LoggerOf(ILoggerFactory loggers) => QueuedLoggerFactory.Of(loggers).CreateLogger<TcpTransport>();

    [LoggerMessage(240, LogLevel.Information, "Reloaded RaftWebSocketOptions; {Effect}")]
    public static partial void Reloaded(ILogger logger, string effect);

    [LoggerMessage(241, LogLevel.Error, "The previous RaftWebSocketOptions stay in use: {Problem}")]
    public static partial void ReloadRefused(ILogger logger, string problem);

    [LoggerMessage(245, LogLevel.Information,
        "A hosted service is still starting. The web server starts early for Raft; other requests wait for the application")]
    public static partial void StartingEarly(ILogger logger);

    [LoggerMessage(246, LogLevel.Warning,
        "Other servers cannot connect, because the web server waits for a hosted service. One that waits for Raft in StartAsync "
        + "never starts: make it a BackgroundService, or {Alternative}")]
    public static partial void StartBlocked(ILogger logger, string alternative);
}
