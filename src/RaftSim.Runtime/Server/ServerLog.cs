using System.Net;
using Microsoft.Extensions.Logging;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>The log messages of the server host.</summary>
internal static partial class ServerLog
{
    private const string KeyTableAdvice = "Raise " + nameof(CommonServerOptions.IdempotencyKeysMax)
        + " on every server, up to {HighestLimit}, or use fewer keys or a shorter " + nameof(IdempotencyKey.Lifetime);

    [LoggerMessage(1, LogLevel.Information, "{Server} listens on {Address}; data in {Folder}")]
    public static partial void Starting(ILogger logger, string server, ServerAddress address, string folder);

    [LoggerMessage(2, LogLevel.Information, "{Server} has stopped")]
    public static partial void Stopped(ILogger logger, string server);

    [LoggerMessage(3, LogLevel.Critical, "{Server} cannot continue: {Reason}")]
    public static partial void Failed(ILogger logger, string server, string reason, Exception? exception);

    [LoggerMessage(4, LogLevel.Error, "An observer of {Server} failed on the event \"{Text}\"")]
    public static partial void ObserverFailed(ILogger logger, string server, string text, Exception exception);

    [LoggerMessage(5, LogLevel.Warning, "{Server}: {Part} did not shut down cleanly")]
    public static partial void DisposeFailed(ILogger logger, string server, string part, Exception exception);

    [LoggerMessage(6, LogLevel.Warning, "Other machines can reach {Server} at {Address}, which has no {Missing}")]
    private static partial void Open(ILogger logger, string server, IPEndPoint address, string missing);

    [LoggerMessage(7, LogLevel.Warning,
        "{Server} is stopping, although its state machine has not returned from a call for {Waited}")]
    public static partial void StillApplying(ILogger logger, string server, Duration waited);

    [LoggerMessage(11, LogLevel.Warning, "{Count} log entries were dropped, because the logger failed or was too slow")]
    public static partial void EntriesLost(ILogger logger, long count);

    [LoggerMessage(12, LogLevel.Warning, "An observer of {Server} was too slow, and has missed {Count} events")]
    public static partial void EventsLost(ILogger logger, string server, long count);

    [LoggerMessage(13, LogLevel.Warning,
        "The disk of {Server} is slow: a sync took {Sync}, with an ElectionTimeout of {ElectionTimeout}. Writes wait for it")]
    public static partial void SlowDisk(ILogger logger, string server, Duration sync, Duration electionTimeout);

    [LoggerMessage(14, LogLevel.Warning, "{Server}: {Warning}", EventName = "IgnoredTag")]
    public static partial void IgnoredSetting(ILogger logger, string server, string warning);

    [LoggerMessage(15, LogLevel.Warning, "{Server} may lose data in JSON: {Problem}")]
    public static partial void TypeProblem(ILogger logger, string server, string problem);

    [LoggerMessage(62, LogLevel.Warning, "{Server}: {Change}")]
    public static partial void ReplayAccepted(ILogger logger, string server, string change);

    [LoggerMessage(60, LogLevel.Warning,
        "The table of idempotency keys on {Server} is nearly full, with {Count} of {Limit} keys. " + KeyTableAdvice)]
    public static partial void KeyTableNearlyFull(ILogger logger, string server, int count, int limit, int highestLimit);

    [LoggerMessage(61, LogLevel.Warning,
        "The table of idempotency keys on {Server} is full, with {Count} of {Limit} keys, so a command with a new key gets Busy. "
        + KeyTableAdvice)]
    public static partial void KeyTableFull(ILogger logger, string server, int count, int limit, int highestLimit);

    [LoggerMessage(50, LogLevel.Error, "The state machine of {Server} has thrown for the command at index {Index}")]
    public static partial void CommandFailed(ILogger logger, string server, LogIndex index, Exception exception);

    [LoggerMessage(20, LogLevel.Warning,
        "Thread-pool starvation delays the Raft messages of {Server}, and can cause elections: a work item has waited {Waited}. "
        + "Do not block pool threads, raise ThreadPool.SetMinThreads, or use the engine builtin over TCP")]
    public static partial void ThreadPoolStarved(ILogger logger, string server, Duration waited);

    [LoggerMessage(21, LogLevel.Warning,
        "{Server} knows no other server, so it starts a new, empty cluster alone. Set " + SettingNames.Peers + " or "
        + SettingNames.Join)]
    public static partial void StartsAlone(ILogger logger, string server);

    /// <summary>Warns if other machines can reach a port without protection.</summary>
    /// <param name="logger">The logger.</param>
    /// <param name="server">The name of the server.</param>
    /// <param name="address">The address at which the port listens.</param>
    /// <param name="missing">The settings that would protect it; empty if it is protected.</param>
    public static void WarnIfUnprotected(ILogger logger, string server, IPEndPoint address, params IReadOnlyList<string> missing)
    {
        if (missing.Count > 0 && !IPAddress.IsLoopback(address.Address))
        {
            Open(logger, server, address, string.Join(" and no ", missing));
        }
    }

    [LoggerMessage(EventId = 10, Message = "{Server}: {Text} ({Kind}, term {Term})")]
    private static partial void Raised(
        ILogger logger, LogLevel level, string server, string text, ServerEventKind kind, Term term);

    public static void Raised(ILogger logger, string server, in ServerEvent raised)
    {
        LogLevel level = LevelOf(raised);
        Raised(logger, level, server, raised.Text, raised.Kind, raised.Term);
    }

    private static LogLevel LevelOf(in ServerEvent raised)
    {
        if (raised.Code is { Action: EventAction.TakeSnapshot, Phase: EventPhase.Failed, Reason: ReasonCode.None })
        {
            return LogLevel.Error;
        }

        bool isWarning = raised.Kind == ServerEventKind.Refused || raised.Code.Action == EventAction.RefillLog
            || raised.Code.Reason == ReasonCode.StateDiffers
            || raised.Code is { Reason: ReasonCode.ApplyStalled, Phase: EventPhase.Failed };
        return isWarning ? LogLevel.Warning : LogLevel.Information;
    }

    /// <summary>
    /// Returns the message of an exception as one line, without the parameter name that .NET appends to it.
    /// </summary>
    public static string ToSingleLine(Exception exception)
    {
        string text = (exception is ServerFailedException ? null : ProcessLimits.Explain(exception)) ?? exception.Message;
        int parameter = exception is ArgumentException ? text.LastIndexOf(" (Parameter '", StringComparison.Ordinal) : -1;
        return (parameter < 0 ? text : text[..parameter]).ReplaceLineEndings(" ");
    }
}
