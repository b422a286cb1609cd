using BenchmarkDotNet.Attributes;
using RaftSim.DotNext;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Benchmarks;

/// <summary>
/// Compares the engines with three servers in one process, which use TCP and store their data on disk. Only ratios between the
/// engines are meaningful, because clients, servers and disks share one machine.
/// </summary>
[WarmupCount(2)]
[IterationCount(9)]
[InvocationCount(1, 1)]
public class EngineBenchmarks : IAsyncDisposable
{
    private const int CommitsPerClient = 40;
    private const int CommandBytes = 64;

    private readonly byte[] _command = new byte[CommandBytes];
    private DirectoryInfo _directory = null!;
    private LocalCluster _cluster = null!;
    private LocalServer _leader = null!;

    [Params("builtin", "dotnext")]
    public string Engine { get; set; } = "";

    [GlobalSetup]
    public async Task StartAsync()
    {
        _directory = Directory.CreateTempSubdirectory("raftsim-engines-");
        _cluster = new LocalCluster(new LocalClusterOptions
        {
            DataFolder = _directory.FullName,
            Configure = options => options.Engine = Engine == "dotnext" ? new DotNextEngine() : null,
        });
        await _cluster.StartAsync();
        await FindLeaderAsync();
    }

    [GlobalCleanup]
    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _directory.Delete(recursive: true);
        GC.SuppressFinalize(this);
    }

    [IterationSetup(Target = nameof(FailOver))]
    public void Repair() => RepairAsync().GetAwaiter().GetResult();

    [Benchmark(Description = "commit, 1 client", OperationsPerInvoke = CommitsPerClient)]
    public Task Commit1() => CommitAsync(1);

    [Benchmark(Description = "commit, 16 clients", OperationsPerInvoke = 16 * CommitsPerClient)]
    public Task Commit16() => CommitAsync(16);

    [Benchmark(Description = "commit, 64 clients", OperationsPerInvoke = 64 * CommitsPerClient)]
    public Task Commit64() => CommitAsync(64);

    [Benchmark(Description = "leader killed, another one commits")]
    public async Task FailOver()
    {
        await _leader.KillAsync();
        await FindLeaderAsync();
    }

    private Task CommitAsync(int clients) => Task.WhenAll(Enumerable.Range(0, clients).Select(async _ =>
    {
        for (int i = 0; i < CommitsPerClient; i++)
        {
            await ProposeAsync(_leader);
        }
    }));

    private async Task ProposeAsync(LocalServer server)
    {
        if (await server.RequestAsync(new ProposeRequest(_command)) is not CommandReply)
        {
            throw new InvalidOperationException("a command was not committed");
        }
    }

    private async Task FindLeaderAsync()
    {
        _leader = await _cluster.WaitForLeaderAsync();
        await ProposeAsync(_leader);
    }

    private async Task RepairAsync()
    {
        foreach (LocalServer server in _cluster.Servers.Where(server => !server.IsRunning))
        {
            await server.StartAsync();
        }

        // Waits until all servers have committed as much as the leader, so that any of them can become the next one.
        TaskCompletionSource caughtUp = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using IDisposable subscription = _cluster.Subscribe((_, _) => Poll());
        await using Timer timer = new(_ => Poll(), null, TimeSpan.Zero, TimeSpan.FromMilliseconds(50));
        await caughtUp.Task;

        void Poll()
        {
            if (_cluster.Leader is { } leader && _cluster.Servers.All(server => server.Status.Commit == leader.Status.Commit))
            {
                _leader = leader;
                caughtUp.TrySetResult();
            }
        }
    }
}
