using Microsoft.Extensions.Logging;

namespace RaftSim.Simulation;

/// <summary>Passes the log of the user's services to the report of a test, in one line for each entry.</summary>
internal sealed class ServiceLogger(Action<string> write, LogLevel levelMin = LogLevel.Information) : ILoggerProvider, ILogger
{
    public ILogger CreateLogger(string categoryName) =>
        categoryName.Split('.')[0] is "Microsoft" or "System" or "Polly" ? new ServiceLogger(write, LogLevel.Warning) : this;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= levelMin;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (IsEnabled(logLevel))
        {
            string cause = exception is null ? "" : $": {exception.GetType().Name}: {exception.Message}";
            write((formatter(state, exception) + cause).ReplaceLineEndings(" "));
        }
    }

    public void Dispose()
    {
        // The test owns the report.
    }
}
