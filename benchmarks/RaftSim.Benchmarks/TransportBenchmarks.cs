using BenchmarkDotNet.Attributes;
using BenchmarkDotNet.Configs;
using RaftSim.Server;

namespace RaftSim.Benchmarks;

/// <summary>Compares the commit throughput over WebSockets with that over TCP, with an fsync for every write.</summary>
[Iterations(warmup: 6, measured: 15)]
[InvocationCount(1, 1)]
[GroupBenchmarksBy(BenchmarkLogicalGroupRule.ByParams, BenchmarkLogicalGroupRule.ByCategory)]
public class TransportBenchmarks : IAsyncDisposable
{
    private const int CommitsEach = 200;

    private readonly ProposeRequest _command = new(new byte[64]);
    private WebCluster _cluster = null!;

    [Params("builtin", "dotnext")]
    public string Engine { get; set; } = "";

    [GlobalSetup(Targets = [nameof(Tcp1), nameof(Tcp64)])]
    public async Task StartTcpAsync() => _cluster = await WebCluster.StartAsync(Engine, usesWebSockets: false);

    [GlobalSetup(Targets = [nameof(WebSockets1), nameof(WebSockets64)])]
    public async Task StartWebSocketsAsync() => _cluster = await WebCluster.StartAsync(Engine, usesWebSockets: true);

    [GlobalCleanup]
    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    [Benchmark(Description = "TCP, 1 client", Baseline = true, OperationsPerInvoke = CommitsEach), BenchmarkCategory("1")]
    public Task Tcp1() => CommitAsync(1);

    [Benchmark(Description = "WebSockets, 1 client", OperationsPerInvoke = CommitsEach), BenchmarkCategory("1")]
    public Task WebSockets1() => CommitAsync(1);

    [Benchmark(Description = "TCP, 64 clients", Baseline = true, OperationsPerInvoke = 64 * CommitsEach), BenchmarkCategory("64")]
    public Task Tcp64() => CommitAsync(64);

    [Benchmark(Description = "WebSockets, 64 clients", OperationsPerInvoke = 64 * CommitsEach), BenchmarkCategory("64")]
    public Task WebSockets64() => CommitAsync(64);

    private Task CommitAsync(int clients) => Task.WhenAll(Enumerable.Range(0, clients).Select(async _ =>
    {
        for (int i = 0; i < CommitsEach; i++)
        {
            if (await _cluster.Leader.RequestAsync(_command) is ErrorReply error)
            {
                throw new InvalidOperationException($"a command was not committed: {error.Text}");
            }
        }
    }));
}
