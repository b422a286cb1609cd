namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests event-triggered faults (<c>ambush</c>), which combine two faults.</summary>
public sealed class AmbushTests
{
    [Theory]
    [InlineData(SimState.StruckWhenPromoted)]
    [InlineData(SimState.StruckWhenAddedAgain)]
    [InlineData(SimState.CrashBeforeFirstSync)]
    [InlineData(SimState.LateAnswersAfterElection)]
    [Extended]
    public void Every_trigger_event_occurs_in_some_world(SimState struck)
    {
        bool isStruck = false;
        for (ulong seed = 1; seed <= 60 && !isStruck; seed++)
        {
            SimulationResult result = SimWorld.Swarm(seed, 3, FaultPlan.Of(FaultKind.Ambush), zones: 0).Run(Duration.Seconds(60));
            isStruck = result.RequireSuccess().Reached.Contains(struck);
        }

        Assert.True(isStruck);
    }
}
