namespace RaftSim.Integration.Tests;

/// <summary>
/// The classes that keep the cores busy: with simulations, fuzzing, compilation, load or child processes. They run one at a
/// time, after all others, so that they never delay a real-time cluster.
/// </summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class Exclusive
{
    public const string Name = "exclusive";
}
