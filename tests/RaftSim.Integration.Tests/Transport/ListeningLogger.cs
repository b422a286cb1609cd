using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Keeps all log lines, and adds the latest to the <see cref="TestReport"/>.</summary>
internal sealed class ListeningLogger : ILogger
{
    private const int LinesReported = 20;

    private readonly ConcurrentQueue<string> _lines = new();

    public ListeningLogger() => TestReport.Current.Add(() => string.Join('\n', Lines.TakeLast(LinesReported)));

    public IReadOnlyList<string> Lines => _lines.ToArray();

    /// <summary>Returns the first line that contains a text, if there is one.</summary>
    public string? Find(string part) => _lines.FirstOrDefault(line => line.Contains(part, StringComparison.Ordinal));

    /// <summary>Waits for the first line that contains a text.</summary>
    public async Task<string> LineWithAsync(string part)
    {
        await Wait.UntilAsync(() => Find(part) is not null, $"a log line with \"{part}\"");
        return Find(part)!;
    }

    /// <summary>Returns a provider that gives this logger to the categories with a prefix.</summary>
    public ILoggerProvider AsProvider(string prefix = "") => new Provider(this, prefix);

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        _lines.Enqueue($"{logLevel}: {formatter(state, exception)}");

    private sealed class Provider(ILogger logger, string prefix) : ILoggerProvider
    {
        public ILogger CreateLogger(string categoryName) =>
            categoryName.StartsWith(prefix, StringComparison.Ordinal) ? logger : NullLogger.Instance;

        public void Dispose() { }
    }
}
