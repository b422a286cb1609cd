using System.Runtime.CompilerServices;
using RaftSim.Simulation;

namespace RaftSim.Cli.Commands;

/// <summary>Finds the simulator's engines by name. Only this class refers to the code that rewrites DotNext.</summary>
internal static class SimulatedEngines
{
    /// <summary>Returns an engine. Throws <see cref="UsageException"/> for an unknown one, or if it cannot run here.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="source">The option or the line that has the name, for the error.</param>
    public static SimEngine Find(string name, string source) => name switch
    {
        SimEngine.BuiltInName => SimEngine.Builtin,
        "dotnext" => DotNext(source),
        _ => throw new UsageException($"{source}: must be builtin or dotnext"),
    };

    private static SimEngine DotNext(string source)
    {
        // For Native AOT, the condition is a constant, so the compiler drops this branch with the rewriter and Mono.Cecil.
        if (RuntimeFeature.IsDynamicCodeSupported)
        {
            try
            {
                RuntimeInternals.RequireSupported();
                return SimEngine.DotNext;
            }
            catch (NotSupportedException e)
            {
                throw new UsageException($"{source}: {e.Message}", e);
            }
        }

        throw new UsageException($"{source}: the native file cannot simulate DotNext, because it cannot load assemblies: use the "
            + "portable build, which 'dotnet publish src/RaftSim.Cli' makes without PublishAot");
    }
}
