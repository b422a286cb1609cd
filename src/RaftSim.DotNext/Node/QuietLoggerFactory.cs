using Microsoft.Extensions.Logging;

namespace RaftSim.DotNext;

/// <summary>
/// Creates loggers that lower DotNext's messages below critical to debug level. DotNext logs a warning on every heartbeat to an
/// unresponsive member, which the server already reports once. A message with a broken invariant becomes critical.
/// A failure by a disposed object is lowered, too: the server either replaces the node, or stops and reports it.
/// </summary>
internal sealed class QuietLoggerFactory(ILoggerFactory loggers) : ILoggerFactory
{
    /// <inheritdoc/>
    public ILogger CreateLogger(string categoryName) => new QuietLogger(loggers.CreateLogger(categoryName));

    /// <inheritdoc/>
    public void AddProvider(ILoggerProvider provider) => loggers.AddProvider(provider);

    /// <summary>Does nothing, because the factory is owned by the application.</summary>
    public void Dispose()
    {
    }

    private sealed class QuietLogger(ILogger logger) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull =>
            logger.BeginScope(state);

        // Only Log sees the exception.
        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning || logger.IsEnabled(Lowered(logLevel));

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter)
        {
            LogLevel level = exception switch
            {
                _ when IsBrokenInvariant(exception) => LogLevel.Critical,
                _ when CampaignMonitor.MayBeFromDisposedMember(exception) => LogLevel.Debug,
                _ => Lowered(logLevel),
            };
            if (logger.IsEnabled(level))
            {
                logger.Log(level, eventId, state, exception, formatter);
            }
        }

        private static bool IsBrokenInvariant(Exception? exception) =>
            exception is not null && (exception is InvariantException || IsBrokenInvariant(exception.InnerException));

        private static LogLevel Lowered(LogLevel level) =>
            level is LogLevel.Information or LogLevel.Warning or LogLevel.Error ? LogLevel.Debug : level;
    }
}
