using Microsoft.Extensions.Logging;

namespace RaftSim.Simulation.DotNext;

/// <summary>Writes the engine's log to the world's trace. A critical entry fails the world.</summary>
internal sealed class TraceLogger(World world, SimServer server, SimProcess process) : ILoggerFactory, ILogger
{
    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException("the trace is the only provider");

    public void Dispose()
    {
        // The world owns the trace.
    }

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel == LogLevel.Critical || world.Trace is not null;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        string message = formatter(state, exception);
        world.Tracer.Log(server, $"dotnext: {message} {exception?.Message}".ReplaceLineEndings(" ").TrimEnd());
        if (logLevel == LogLevel.Critical)
        {
            process.Fail(SimEventLoop.NothingThrows, $"logged as critical: {message} {exception}");
        }
    }
}
