using RaftSim.DotNext;
using RaftSim.Simulation;

namespace RaftSim.Testing;

/// <summary>The kind of cluster that runs a fault schedule. Only the simulator replays one exactly.</summary>
public sealed class FaultTarget
{
    private readonly string _name;

    internal FaultTarget(string name, Func<ClusterSetup, ClusterDriver> create)
    {
        _name = name;
        Create = create;
    }

    /// <summary>
    /// The built-in engine in the deterministic simulator, in virtual time. Its checkers also verify every step of Raft.
    /// </summary>
    public static FaultTarget Simulator { get; } =
        new("the simulator", static setup => new SimulatedCluster(setup)) { SimulatedEngine = SimEngine.Builtin };

    internal Func<ClusterSetup, ClusterDriver> Create { get; }

    internal string EngineName { get; private init; } = "builtin";

    /// <summary>The engine in the simulator; <see langword="null"/> for real nodes.</summary>
    internal SimEngine? SimulatedEngine { get; private init; }

    /// <summary>
    /// Returns the simulator with an engine, such as <c>SimEngine.DotNext</c> of the package RaftSim.Simulation.DotNext.
    /// </summary>
    public static FaultTarget Simulated(SimEngine engine)
    {
        ArgumentNullException.ThrowIfNull(engine);
        return engine.IsBuiltIn
            ? Simulator
            : new($"the simulator with {engine.Name}", setup => new SimulatedCluster(setup) { Engine = engine })
            {
                EngineName = engine.Name, SimulatedEngine = engine,
            };
    }

    /// <summary>Returns real nodes of the built-in engine, with threads, files and a transport.</summary>
    public static FaultTarget Builtin(TransportFactory transport)
    {
        ArgumentNullException.ThrowIfNull(transport);
        return new("built-in nodes", setup => new RealCluster(setup, transport, engine: null));
    }

    /// <summary>Returns real nodes of DotNext. The transport must be an <see cref="Runtime.IStreamTransport"/>.</summary>
    public static FaultTarget DotNext(TransportFactory transport)
    {
        ArgumentNullException.ThrowIfNull(transport);
        return new("DotNext nodes", setup => new RealCluster(setup, transport, new DotNextEngine())) { EngineName = "dotnext" };
    }

    /// <inheritdoc/>
    public override string ToString() => _name;
}
