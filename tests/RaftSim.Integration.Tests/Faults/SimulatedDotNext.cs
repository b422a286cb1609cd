using RaftSim.Simulation;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>DotNext nodes in the simulator, as a target beside the real nodes of <see cref="Hosting.Engines"/>.</summary>
internal static class SimulatedDotNext
{
    /// <summary>Stands for the target in the arguments of a theory.</summary>
    public const string Name = "simulated dotnext";

    public static FaultTarget Target { get; } = FaultTarget.Simulated(SimEngine.DotNext);
}
