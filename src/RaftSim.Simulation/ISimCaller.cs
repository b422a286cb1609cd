namespace RaftSim.Simulation;

/// <summary>
/// Stateful clients of a service, whose requests depend on earlier replies, such as lock holders. They send requests with
/// <see cref="SimWorld.Request"/>, read the replies and their exact simulated times from the objects that it returns, and throw a
/// <see cref="Checkers.ViolationException"/> if they observe incorrect behavior. See <see cref="Workload.Caller"/>.
/// </summary>
public interface ISimCaller
{
    /// <summary>Performs one client step. It may send requests, but must not advance the simulation.</summary>
    /// <param name="world">The world.</param>
    /// <param name="server">A server that is up.</param>
    /// <param name="random">The only source of random numbers that it may use.</param>
    void Act(SimWorld world, int server, Prng random);

    /// <summary>
    /// Called once after the faults, if the cluster has recovered. It may advance the simulation, to check liveness. Default:
    /// does nothing.
    /// </summary>
    void Finish(SimWorld world) { }
}
