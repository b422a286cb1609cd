namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests that only users read texts, while checkers and campaign states depend on codes.</summary>
public sealed class RewordingTests
{
    // Goal: if every event and error has a different text, a run still reaches the same states and the same verdict.
    [Fact]
    public void Rewording_every_message_changes_no_result()
    {
        StatesReached reached = default;
        foreach (ulong seed in (ulong[])[1, 28])
        {
            SimulationResult asWritten = Run(seed, reword: null);
            SimulationResult reworded = Run(seed, static _ => "?");
            Assert.Equal(
                (asWritten.TraceHash, asWritten.Reached, asWritten.Violation),
                (reworded.TraceHash, reworded.Reached, reworded.Violation));
            reached = reached.Union(reworded.Reached);
        }

        // These states are derived only from events and errors.
        SimState[] told =
        [
            SimState.NonVoterPromoted, SimState.FailedRemoved, SimState.ActionDropped, SimState.RemovalNotShown,
            SimState.CountsAsFailed, SimState.AnswersAgain, SimState.OldIdNewDisk, SimState.DiskFull, SimState.SpaceAgain,
            SimState.SnapshotFetchedByNew, SimState.FormerSelfAnswers,
        ];
        Assert.Equal([], told.Where(state => !reached.Contains(state)));
    }

    private static SimulationResult Run(ulong seed, Func<string, string>? reword)
    {
        SimWorld world = SimWorld.Swarm(seed);
        world.Reword = reword;
        return world.Run(Duration.Seconds(60));
    }
}
