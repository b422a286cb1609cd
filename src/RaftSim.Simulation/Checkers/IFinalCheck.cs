namespace RaftSim.Simulation.Checkers;

/// <summary>
/// A checker that also examines a swarm's world after it has recovered. It may let time pass and send requests.
/// </summary>
internal interface IFinalCheck : IChecker
{
    /// <summary>Examines the world, and fails it for a broken promise.</summary>
    void Finish();
}
