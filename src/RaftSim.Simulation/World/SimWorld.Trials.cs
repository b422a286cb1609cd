using RaftSim.Simulation.Checkers;

namespace RaftSim.Simulation;

// The worlds of trials.
public sealed partial class SimWorld
{
    /// <summary>
    /// Creates a world that checks only elections, commits and each server alone, and leaves the rest to a judge.
    /// </summary>
    internal static SimWorld ForTrial(ulong seed, int servers, SimOptions options, IChecker judge) =>
        new(seed, servers, options with
        {
            IsChecked = false,
            HasSeveralClusters = true,
            CheckersOf = world => [world._history, world._elections, judge],
        });
}
