using System.Net;
using BenchmarkDotNet.Attributes;
using Microsoft.AspNetCore.Builder;
using RaftSim.Http;
using RaftSim.Runtime;

namespace RaftSim.Benchmarks;

/// <summary>
/// Compares reads of the operator API with an empty endpoint of the same web server, on the leader and on a follower of
/// three servers in one process. Only the ratios are meaningful, because callers and servers share one machine.
/// The warm-up is long, because the just-in-time compiler needs some seconds when all processors are busy.
/// </summary>
[WarmupCount(100)]
[IterationCount(40)]
[InvocationCount(1, 1)]
public class HttpBenchmarks : IAsyncDisposable
{
    private const int Callers = 64;
    private const int Requests = 4_000;
    private const string Nothing = "/nothing";
    private const string Health = "/v1/operator/autopilot/health";

    private LocalCluster _cluster = null!;
    private WebApplication _web = null!;
    private HttpCallers _callers = null!;

    [Params("leader", "follower")]
    public string Server { get; set; } = "";

    [GlobalSetup]
    public async Task StartAsync()
    {
        _cluster = new LocalCluster(new LocalClusterOptions());
        await _cluster.StartAsync();
        LocalServer leader = await _cluster.WaitForLeaderAsync();
        LocalServer server = Server == "leader" ? leader : _cluster.Servers.First(server => server != leader);
        _web = OperatorWebHost.Create(server, "127.0.0.1:0");
        _web.Map(Nothing, _ => Task.CompletedTask);
        await _web.StartAsync();
        IPEndPoint address = IPEndPoint.Parse(new Uri(_web.Urls.First()).Authority);
        using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(50));
        using (HttpCallers first = new(address, callers: 1))
        {
            while (first.StatusOf(Health) != 200)
            {
                await timer.WaitForNextTickAsync();
            }
        }

        // The web server closes connections that are silent for 5 s, so the callers connect only when they have work.
        _callers = new HttpCallers(address, Callers);
    }

    [GlobalCleanup]
    public async ValueTask DisposeAsync()
    {
        _callers.Dispose();
        await _web.DisposeAsync();
        await _cluster.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    [Benchmark(Description = "GET an empty endpoint", OperationsPerInvoke = Requests, Baseline = true)]
    public void ReadNothing() => _callers.Get(Nothing, Requests);

    [Benchmark(Description = "GET autopilot/health", OperationsPerInvoke = Requests)]
    public void ReadHealth() => _callers.Get(Health, Requests);

    [Benchmark(Description = "GET raft/configuration", OperationsPerInvoke = Requests)]
    public void ReadRaftConfiguration() => _callers.Get("/v1/operator/raft/configuration", Requests);

    [Benchmark(Description = "GET autopilot/configuration", OperationsPerInvoke = Requests)]
    public void ReadAutopilotConfiguration() => _callers.Get("/v1/operator/autopilot/configuration", Requests);
}
