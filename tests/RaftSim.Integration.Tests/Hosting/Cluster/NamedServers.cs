using System.Net;
using Microsoft.Extensions.Logging;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Transport;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Three servers that know each other only by host names, with a DNS that the test controls.</summary>
internal sealed class NamedServers(string engine, IPAddress[] records) : IAsyncDisposable, ILoggerProvider
{
    private readonly TempDirectory _directory = new();
    private readonly ServerHost?[] _servers = new ServerHost?[3];
    private readonly int _port = ChildServer.FreePorts(1)[0];

    /// <summary>The address of each server.</summary>
    public IPAddress[] Records => records;

    /// <summary>Resolves the name of the server with a number from 0.</summary>
    public Func<int, Task<IPAddress[]>> Dns { get; set; } = number => Task.FromResult<IPAddress[]>([records[number]]);

    /// <summary>The log of all servers.</summary>
    public ListeningLogger Log { get; } = new();

    public Task StartAllAsync() => Task.WhenAll(Enumerable.Range(0, 3).Select(StartAsync));

    public Task StopAllAsync() => Task.WhenAll(Enumerable.Range(0, 3).Select(StopAsync));

    public async Task RestartAsync(int number)
    {
        await StopAsync(number);
        await StartAsync(number);
    }

    /// <summary>Requires that a linearizable read succeeds at every server.</summary>
    public async Task RequireClusterAsync()
    {
        foreach (ServerHost? server in _servers)
        {
            Assert.IsType<QueryReply>(await Wait.UntilAsync(
                () => server!.RequestAsync(new QueryRequest(new byte[1])), static reply => reply is not ErrorReply));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await StopAllAsync();
        _directory.Dispose();
    }

    ILogger ILoggerProvider.CreateLogger(string categoryName) => Log;

    void IDisposable.Dispose()
    {
    }

    private async Task StartAsync(int number)
    {
        RaftServerOptions options = new()
        {
            Name = $"s{number}",
            Bind = new(records[number], _port),
            DataFolder = Path.Combine(_directory.Path, $"s{number}"),
            Engine = Engines.Of(engine),
            Tcp = tcp => tcp with { Resolve = name => Dns(name[1] - '0') },
        };
        TestBed.Configure(options);
        TestBed.KeepDeadServers(options);
        Enumerable.Range(0, 3).ToList().ForEach(i => options.Peers.Add(new($"s{i}", new($"s{i}.example:{_port}"))));
        ServerHost server = _servers[number] = new(options, new SumMachine(), loggers: new LoggerFactory([this]));
        await server.StartAsync().DefaultTimeout();
    }

    private async Task StopAsync(int number)
    {
        if (Interlocked.Exchange(ref _servers[number], null) is { } server)
        {
            await server.DisposeAsync();
        }
    }
}
