namespace RaftSim.Simulation.Tests.Checkers;

/// <summary>Tests that only users read texts, while checkers and campaign states depend on codes.</summary>
public sealed class RewordingTests
{
    [Fact]
    [Extended]
    public void Rewording_every_message_changes_no_result()
    {
        // These states are derived only from events and errors.
        List<SimState> missing =
        [
            SimState.NonVoterPromoted, SimState.FailedRemoved, SimState.ActionDropped, SimState.RemovalNotShown,
            SimState.CountsAsFailed, SimState.AnswersAgain, SimState.OldIdNewDisk, SimState.DiskFull, SimState.SpaceAgain,
            SimState.SnapshotFetchedByNew, SimState.FormerSelfAnswers,
        ];
        for (ulong seed = 1; seed <= 100 && missing.Count > 0; seed++)
        {
            SimulationResult asWritten = Run(seed, reword: null);
            if (missing.RemoveAll(asWritten.Reached.Contains) > 0)
            {
                SimulationResult reworded = Run(seed, static _ => "?");
                Assert.Equal(
                    (asWritten.TraceHash, asWritten.Reached, asWritten.Violation),
                    (reworded.TraceHash, reworded.Reached, reworded.Violation));
            }
        }

        Assert.Empty(missing);
    }

    private static SimulationResult Run(ulong seed, Func<string, string>? reword)
    {
        SimWorld world = SimWorld.Swarm(seed).WithStateCoverage();
        world.Parts.Calls.RewriteText = reword;
        return world.Run(Duration.Seconds(60));
    }
}
