using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace RaftSim.Runtime;

/// <summary>
/// Calls the application's loggers through a <see cref="Courier"/>, so that they cannot block or crash a server.
/// </summary>
internal sealed class QueuedLoggers : ILoggerFactory
{
    private static readonly ConditionalWeakTable<ILoggerFactory, QueuedLoggers> _all = [];

    private readonly ILoggerFactory _loggers;

    private QueuedLoggers(ILoggerFactory loggers)
    {
        _loggers = loggers;
        Courier = new("log", lost => ServerLog.EntriesLost(loggers.CreateLogger<ServerHost>(), lost));
    }

    /// <summary>Runs the logger calls.</summary>
    public Courier Courier { get; }

    /// <summary>Returns the same instance for all users of a factory, so that their entries stay in order.</summary>
    public static QueuedLoggers Of(ILoggerFactory? loggers) =>
        _all.GetValue(loggers ?? NullLoggerFactory.Instance, static given => new(given));

    /// <inheritdoc/>
    public ILogger CreateLogger(string categoryName) => new Queued(_loggers.CreateLogger(categoryName), Courier);

    /// <inheritdoc/>
    public void AddProvider(ILoggerProvider provider) => _loggers.AddProvider(provider);

    /// <summary>Does nothing, because the factory belongs to the application.</summary>
    public void Dispose()
    {
    }

    private sealed class Queued(ILogger logger, Courier courier) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel)
        {
            try
            {
                return logger.IsEnabled(logLevel);
            }
            catch (Exception)
            {
                // The entry will be counted as dropped.
                return true;
            }
        }

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (IsEnabled(logLevel))
            {
                courier.Post(() => logger.Log(logLevel, eventId, state, exception, formatter));
            }
        }
    }
}
