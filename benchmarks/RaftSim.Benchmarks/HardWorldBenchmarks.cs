using BenchmarkDotNet.Attributes;
using RaftSim.Simulation;

namespace RaftSim.Benchmarks;

/// <summary>
/// Measures campaign worlds and large clusters, with all checkers. One operation is one simulated second.
/// </summary>
[Iterations(warmup: 2, measured: 7)]
public class HardWorldBenchmarks
{
    private const int Seeds = 20;
    private const int SecondsPerSeed = 60;
    private const int LargeWorldServers = 500;
    private const int LargeWorldSeconds = 5;

    // 100 commands per second, and no other requests.
    private static readonly Workload _workload = new() { Gap = Duration.Milliseconds(10), ReadsPerMille = 0 };

    private SimWorld _largeWorld = null!;
    private ulong _seed;

    // Uses different seeds in every run, because a single seed is not representative. The time after the end of the
    // faults is not counted.
    [Benchmark(Description = "simulated second, all faults, 100 commands", OperationsPerInvoke = Seeds * SecondsPerSeed)]
    public void AllFaults()
    {
        for (int i = 0; i < Seeds; i++)
        {
            new SimWorld(++_seed, servers: 5)
                .WithFaults(FaultPlan.All)
                .WithWorkload(_workload)
                .Run(Duration.Seconds(SecondsPerSeed))
                .RequireSuccess();
        }
    }

    [GlobalSetup(Target = nameof(LargeWorld))]
    public void FormCluster()
    {
        _largeWorld = new SimWorld(seed: 42, servers: LargeWorldServers);
        _largeWorld.RunFor(Duration.Seconds(30));
        CoreGroup.Require(_largeWorld.Leader is not null);
    }

    [Benchmark(Description = "simulated second, 500 servers, no requests", OperationsPerInvoke = LargeWorldSeconds)]
    public void LargeWorld() => _largeWorld.RunFor(Duration.Seconds(LargeWorldSeconds));
}
