namespace RaftSim.Simulation.Tests;

/// <summary>The names of all engines, for tests that must pass with each of them.</summary>
public sealed class SimEngines : TheoryData<string>
{
    /// <summary>Adds all engines.</summary>
    public SimEngines()
    {
        Add(SimEngine.Builtin.Name);
        Add(SimEngine.DotNext.Name);
    }

    /// <summary>Returns the engine with a name.</summary>
    public static SimEngine Of(string name) => name == SimEngine.DotNext.Name ? SimEngine.DotNext : SimEngine.Builtin;
}
