using Microsoft.Extensions.Logging;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests that a program's logger and observers can neither hold up nor end its servers.</summary>
public sealed class BrokenOutputTests : ILoggerProvider, ILogger
{
    private readonly TaskCompletionSource _healed = new();
    private readonly ListeningLogger _log = new();
    private bool _hangs;

    [Theory]
    [InlineData(Engines.Builtin, true)]
    [InlineData(Engines.Builtin, false)]
    [InlineData(Engines.DotNext, true)]
    [InlineData(Engines.DotNext, false)]
    public async Task A_failing_logger_does_not_block_commits(string engine, bool hangs)
    {
        _hangs = hangs;
        using ILoggerFactory loggers = LoggerFactory.Create(builder => builder.AddProvider(this));
        await using LocalCluster cluster =
            await TestBed.StartAsync(stateMachine: _ => new SumMachine(), engine: engine, loggers: loggers);
        cluster.Servers.ToList().ForEach(server => server.Host!.Subscribe(_ => Break()));
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();

        await leader.KillAsync().DefaultTimeout();
        await TestBed.AddAsync(others[0], times: 1);

        _healed.SetResult();
        await others[0].StopAsync().DefaultTimeout();
        await _log.LineWithAsync(hangs ? $"{leader.Name} has stopped" : "log entries were dropped");
    }

    [Fact]
    public async Task Calls_beyond_the_limit_are_counted()
    {
        TaskCompletionSource<long> lost = new();
        TaskCompletionSource hanging = new(TaskCreationOptions.RunContinuationsAsynchronously);
        List<int> made = [];
        BackgroundDispatcher courier = new("test", lost.SetResult);
        courier.Post(() =>
        {
            hanging.SetResult();
            _healed.Task.Wait();
        });
        await hanging.Task.DefaultTimeout();

        Enumerable.Range(0, BackgroundDispatcher.QueuedMax + 7).ToList().ForEach(number => courier.Post(() => made.Add(number)));
        _healed.SetResult();

        Assert.Equal(7, await lost.Task.DefaultTimeout());
        Assert.Equal(Enumerable.Range(0, BackgroundDispatcher.QueuedMax), made);
    }

    void IDisposable.Dispose() => _healed.TrySetResult();

    ILogger ILoggerProvider.CreateLogger(string categoryName) => this;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        Break();
        _log.Log(logLevel, eventId, state, exception, formatter);
    }

    private void Break()
    {
        if (!_healed.Task.Wait(_hangs ? Timeout.Infinite : 0))
        {
            throw new IOException("No space left on device");
        }
    }
}
