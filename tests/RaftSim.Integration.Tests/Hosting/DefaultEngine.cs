namespace RaftSim.Integration.Tests.Hosting;

/// <summary>For tests whose subject is not the engine: the built-in one, and with LONG_TESTS=1 also DotNext.</summary>
public sealed class DefaultEngine : TheoryData<string>
{
    /// <summary>Adds the engines of this run.</summary>
    public DefaultEngine()
    {
        Add(Engines.Builtin);
        if (Repeats.AreFull)
        {
            Add(Engines.DotNext);
        }
    }
}
