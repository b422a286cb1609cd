namespace RaftSim.Simulation.Checkers;

/// <summary>One of the simulator's own checkers that needs more than <see cref="IChecker"/> offers.</summary>
internal interface IBuiltInChecker : IChecker
{
    /// <summary>
    /// Whether it observes clones, too. A checker that finds servers by id or disk does not. So a clone's messages never count
    /// toward a majority for it, and a leader that counts a clone is detected.
    /// </summary>
    bool ObservesClones => true;

    /// <summary>Subscribes to what the world publishes beyond the methods of <see cref="IChecker"/>.</summary>
    void Subscribe(WorldListeners listeners) { }
}
