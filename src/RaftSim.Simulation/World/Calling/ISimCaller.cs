namespace RaftSim.Simulation;

/// <summary>
/// Callers of a service whose requests depend on earlier answers, such as the holders of locks. They send requests with
/// <see cref="SimWorld.Request"/>, find the replies and their true times in the objects that it returns, and throw a
/// <see cref="Checkers.ViolationException"/> if they have seen something wrong. See <see cref="Workload.Caller"/>.
/// </summary>
public interface ISimCaller
{
    /// <summary>Takes a turn. It may send requests, but must not let the world run.</summary>
    /// <param name="world">The world.</param>
    /// <param name="server">A server that is up.</param>
    /// <param name="random">The only source of random numbers that it may use.</param>
    void Act(SimWorld world, int server, Prng random);

    /// <summary>
    /// Called once after the faults, if the cluster has recovered. It may let the world run, to check what must happen in the
    /// end. Default: does nothing.
    /// </summary>
    void Finish(SimWorld world) { }
}
