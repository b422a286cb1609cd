using System.Net;
using BenchmarkDotNet.Attributes;
using RaftSim.Runtime;

namespace RaftSim.Benchmarks;

/// <summary>Measures how long the API of an <see cref="OperatorCluster"/> takes to show that a follower has died.</summary>
[InvocationCount(1, 1), Iterations(warmup: 1, measured: 8)]
public class OperatorFailureBenchmarks : IAsyncDisposable
{
    private OperatorCluster _cluster = null!;

    [Params("builtin", "dotnext")]
    public string Engine { get; set; } = "";

    // Autopilot works at fixed intervals, so the results depend on when the follower dies: always between the first two reports.
    [IterationSetup]
    public void Start()
    {
        _cluster = new(Engine);
        _cluster.StartAsync().GetAwaiter().GetResult();
        TimeSpan interval = new RaftServerOptions().AutopilotStateInterval.ToTimeSpan() / OperatorCluster.Speedup;
        Task.Delay(interval / 2).Wait();
    }

    [IterationCleanup]
    public void Stop() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    [Benchmark(Description = "follower killed, health is 429")]
    public async Task DetectFailure()
    {
        await _cluster.Follower.KillAsync();
        await _cluster.PollAsync(OperatorCluster.Health, static (status, _) => status == HttpStatusCode.TooManyRequests);
    }

    [Benchmark(Description = "follower killed and removed")]
    public async Task Prune()
    {
        await _cluster.Follower.KillAsync();
        await _cluster.PollAsync("/v1/operator/raft/configuration", static (_, raft) => raft["Servers"]!.AsArray().Count == 2);
    }
}
