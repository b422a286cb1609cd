using System.Globalization;
using Microsoft.Extensions.Logging;
using RaftSim.Cli.Settings;
using RaftSim.Runtime;

namespace RaftSim.Cli.Output;

/// <summary>Writes log entries to standard error, one line each.</summary>
internal sealed class LineLoggerProvider(Terminal terminal) : ILoggerProvider
{
    private readonly Lock _gate = new();

    /// <summary>Creates a command's logger factory with the configured level.</summary>
    /// <param name="values">The settings.</param>
    /// <param name="terminal">The terminal whose standard error receives the log.</param>
    /// <param name="expectsFailures">
    /// Whether the user injects server failures deliberately. If so, unreachable servers are logged only when a level is
    /// configured.
    /// </param>
    public static ILoggerFactory CreateFactory(SettingValues values, Terminal terminal, bool expectsFailures = false)
    {
        LogLevel level = LevelOf(values);
        return LoggerFactory.Create(builder =>
        {
            Configure(builder, level, terminal);
            if (expectsFailures && values.TextOrNull(KnownSettings.LogLevel) is null)
            {
                builder.AddFilter(typeof(TcpTransport).FullName, LogLevel.Error);
            }
        });
    }

    /// <summary>Returns the configured level.</summary>
    public static LogLevel LevelOf(SettingValues values)
    {
        string text = values.Text(KnownSettings.LogLevel);
        foreach (LogLevel level in Enum.GetValues<LogLevel>())
        {
            if (string.Equals(level.ToString(), text, StringComparison.OrdinalIgnoreCase))
            {
                return level;
            }
        }

        throw values.Invalid(
            KnownSettings.LogLevel, "must be trace, debug, information, warning, error, critical or none");
    }

    /// <summary>Sets the level, filters and provider of a logging builder.</summary>
    public static void Configure(ILoggingBuilder builder, LogLevel level, Terminal terminal)
    {
        builder.SetMinimumLevel(level);

        // The command prints events itself.
        builder.AddFilter(ServerHost.EventLogCategory, LogLevel.None);

        // The command itself reports a port that is in use, in one line.
        builder.AddFilter("Microsoft.Extensions.Hosting.Internal.Host", LogLevel.None);

        // While this category is enabled at any level, each request allocates an activity and a log scope.
        builder.AddFilter("Microsoft.AspNetCore.Hosting.Diagnostics", level > LogLevel.Information ? LogLevel.None : level);
        builder.AddProvider(new LineLoggerProvider(terminal));
    }

    /// <inheritdoc/>
    public ILogger CreateLogger(string categoryName) => new LineLogger(this, categoryName);

    /// <inheritdoc/>
    public void Dispose()
    {
    }

    private void Write(string category, LogLevel level, string message)
    {
        string time = terminal.Time.GetLocalNow().ToString("HH:mm:ss.fff", CultureInfo.InvariantCulture);
        lock (_gate)
        {
            terminal.Error.WriteLine(
                $"{time} {level.ToString().ToLowerInvariant()} {category}: {message}".ReplaceLineEndings(" "));
        }
    }

    private sealed class LineLogger(LineLoggerProvider provider, string category) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel != LogLevel.None;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            string message = formatter(state, exception);
            provider.Write(category, logLevel, exception is null ? message : $"{message} ({exception})");
        }
    }
}
