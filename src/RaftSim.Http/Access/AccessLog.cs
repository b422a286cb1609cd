using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace RaftSim.Http.Access;

/// <summary>Rate-limited log of denied requests: logs the first few per minute and counts the rest.</summary>
/// <param name="time">The clock.</param>
internal sealed partial class AccessLog(TimeProvider time)
{
    /// <summary>The category of all messages about access control.</summary>
    public const string Category = "RaftSim.Http.Access";

    private const int LinesMax = 5;
    private static readonly TimeSpan _period = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private long _periodStart;
    private long _count;

    /// <summary>Logs a denied request, or counts it.</summary>
    /// <param name="context">The request. Its route is logged, because a path or a query may contain a secret.</param>
    /// <param name="reason">Why it was denied.</param>
    public void Denied(HttpContext context, string reason)
    {
        long count;
        long omitted = 0;
        lock (_gate)
        {
            if (_count == 0 || time.GetElapsedTime(_periodStart) >= _period)
            {
                omitted = _count - LinesMax;
                _count = 0;
                _periodStart = time.GetTimestamp();
            }

            count = ++_count;
        }

        if (omitted > 0)
        {
            LogOmitted(LoggerOf(context), omitted);
        }

        if (count <= LinesMax)
        {
            string request = $"{UserText.Escape(context.Request.Method)} {context.GetEndpoint()?.DisplayName}";
            LogDenied(LoggerOf(context), request, context.Connection.RemoteIpAddress?.ToString() ?? "a client", reason);
        }
        else if (count == LinesMax + 1)
        {
            LogCounting(LoggerOf(context));
        }
    }

    private static ILogger LoggerOf(HttpContext context) =>
        context.RequestServices?.GetService<ILoggerFactory>()?.CreateLogger(Category) ?? NullLogger.Instance;

    [LoggerMessage(220, LogLevel.Warning, "Denied {Request} from {Address}: {Reason}")]
    private static partial void LogDenied(ILogger logger, string request, string address, string reason);

    [LoggerMessage(221, LogLevel.Warning, "More requests are denied; for the rest of a minute they are only counted")]
    private static partial void LogCounting(ILogger logger);

    [LoggerMessage(222, LogLevel.Warning, "{Count} denied requests were counted and not logged")]
    private static partial void LogOmitted(ILogger logger, long count);
}
