using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace RaftSim.Runtime;

/// <summary>
/// Calls the application's loggers through a <see cref="Dispatcher"/>, so that they cannot block or crash a server.
/// </summary>
internal sealed class QueuedLoggerFactory : ILoggerFactory
{
    private static readonly ConditionalWeakTable<ILoggerFactory, QueuedLoggerFactory> _instances = [];

    private readonly ILoggerFactory _loggers;

    private QueuedLoggerFactory(ILoggerFactory loggers)
    {
        _loggers = loggers;
        Dispatcher = new("log", dropped => ServerLog.EntriesLost(loggers.CreateLogger<ServerHost>(), dropped));
    }

    /// <summary>Runs the logger calls.</summary>
    public BackgroundDispatcher Dispatcher { get; }

    /// <summary>Returns the same instance for all users of a factory, so that their entries stay in order.</summary>
    public static QueuedLoggerFactory Of(ILoggerFactory? loggers) =>
        _instances.GetValue(loggers ?? NullLoggerFactory.Instance, static factory => new(factory));

    /// <inheritdoc/>
    public ILogger CreateLogger(string categoryName) => new QueuedLogger(_loggers.CreateLogger(categoryName), Dispatcher);

    /// <inheritdoc/>
    public void AddProvider(ILoggerProvider provider) => _loggers.AddProvider(provider);

    /// <summary>Does nothing, because the factory belongs to the application.</summary>
    public void Dispose()
    {
    }

    private sealed class QueuedLogger(ILogger logger, BackgroundDispatcher dispatcher) : ILogger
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
                dispatcher.Post(() => logger.Log(logLevel, eventId, state, exception, formatter));
            }
        }
    }
}
