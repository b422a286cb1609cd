using BenchmarkDotNet.Configs;
using BenchmarkDotNet.Jobs;

namespace RaftSim.Benchmarks;

/// <summary>Sets the iteration counts of a class. Unlike BenchmarkDotNet's attributes, it does not override --job.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class IterationsAttribute(int warmup, int measured) : Attribute, IConfigSource
{
    public IConfig Config => ShortRunConfig.HasJobOption
        ? ManualConfig.CreateEmpty()
        : ManualConfig.CreateEmpty().AddJob(Job.Default.WithWarmupCount(warmup).WithIterationCount(measured).AsMutator());
}
