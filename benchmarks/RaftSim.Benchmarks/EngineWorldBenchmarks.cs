using BenchmarkDotNet.Attributes;
using RaftSim.Simulation;

namespace RaftSim.Benchmarks;

/// <summary>
/// Compares the simulated engines, in a story of three servers with the default workload and all checkers. One operation is one
/// simulated minute.
/// </summary>
[Iterations(warmup: 3, measured: 5)]
public class EngineWorldBenchmarks
{
    // An iteration is long because of JIT warm-up.
    private const int Seeds = 10;

    [Benchmark(Baseline = true, Description = "simulated minute, builtin", OperationsPerInvoke = Seeds)]
    public void Builtin() => Run(SimEngine.Builtin);

    [Benchmark(Description = "simulated minute, dotnext", OperationsPerInvoke = Seeds)]
    public void DotNext() => Run(SimEngine.DotNext);

    private static void Run(SimEngine engine)
    {
        for (ulong seed = 1; seed <= Seeds; seed++)
        {
            SimWorld world = new(seed, servers: 3, new() { Engine = engine });
            world.StartWorkload();
            world.RunFor(Duration.Seconds(60));
            CoreGroup.Require(world.Result.Acknowledged > 0);
        }
    }
}
