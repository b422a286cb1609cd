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

    [LoggerMessage(242, LogLevel.Warning,
        "{Address} runs version 0.4.0, whose credential can be replayed. Upgrade all servers, then rotate the secret")]
    public static partial void LegacyPeer(ILogger logger, ServerAddress address);

    [LoggerMessage(243, LogLevel.Information, "No member runs version 0.4.0, whose credential is refused from now on")]
    public static partial void LegacySecretRetired(ILogger logger);

    [LoggerMessage(244, LogLevel.Warning, "Cannot create {File}, so a restart accepts the credential of 0.4.0 again: {Reason}")]
    public static partial void MarkerFailed(ILogger logger, string file, string reason);

    [LoggerMessage(245, LogLevel.Information,
        "A hosted service is still starting. The web server starts early for Raft; other requests wait for the application")]
    public static partial void StartingEarly(ILogger logger);

    [LoggerMessage(246, LogLevel.Warning,
        "Other servers cannot connect, because the web server waits for a hosted service. One that waits for Raft in StartAsync "
        + "never starts: make it a BackgroundService, or {Alternative}")]
    public static partial void StartBlocked(ILogger logger, string alternative);
}
