using BenchmarkDotNet.Attributes;
using FsCheck;
using FsCheck.Fluent;
using RaftSim.ServiceBugs;
using RaftSim.Testing;

namespace RaftSim.Benchmarks;

/// <summary>Measures fault properties on the simulator, with the default schedules. One operation is one schedule.</summary>
[Iterations(warmup: 2, measured: 5)]
public class ScheduleBenchmarks
{
    private const int Schedules = 20;

    private readonly Config _config =
        Config.QuickThrowOnFailure.WithQuietOnSuccess(true).WithMaxTest(Schedules).WithReplay(1, 7);

    [Benchmark(Description = "schedule, commands and queries", OperationsPerInvoke = Schedules)]
    public void CommandsAndQueries() => new FaultTest<Store>(static () => Store.With(Bug.None, version: 1))
        .WithCommands(Gen.Constant(new Increment()))
        .WithQueries(Gen.Constant(new GetCount()))
        .ToProperty().Check(_config);

    [Benchmark(Description = "schedule, also model, client code, leader job and upgrade", OperationsPerInvoke = Schedules)]
    public void WholeService() => StoreTest.Of(Bug.None, FaultTarget.Simulator).ToProperty().Check(_config);
}
