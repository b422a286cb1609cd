using RaftSim.Simulation.DotNext;

namespace RaftSim.Simulation;

/// <summary>Adds DotNext to the engines of the simulator.</summary>
public static class SimEngineExtensions
{
    private static readonly DotNextSimEngine _engine = new();

    extension(SimEngine)
    {
        /// <summary>
        /// The Raft engine of DotNext.Net.Cluster, as <c>DotNextEngine</c> runs it in production. The seed decides the order of
        /// its tasks, timers and bytes. It has no read leases.
        /// </summary>
        public static SimEngine DotNext => _engine;
    }
}
