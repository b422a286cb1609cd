using BenchmarkDotNet.Configs;
using BenchmarkDotNet.Jobs;

namespace RaftSim.Benchmarks;

/// <summary>Sets the iteration counts of a class. Unlike BenchmarkDotNet's attributes, it yields to the command line.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class IterationsAttribute(int warmup, int measured) : Attribute, IConfigSource
{
    public IConfig Config => ShortRunConfig.HasOption("--job", "-j", "--warmupCount", "--iterationCount")
        ? ManualConfig.CreateEmpty()
        : ManualConfig.CreateEmpty().AddJob(Job.Default.WithWarmupCount(warmup).WithIterationCount(measured).AsMutator());
}
