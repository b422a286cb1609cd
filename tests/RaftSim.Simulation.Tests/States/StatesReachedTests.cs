using RaftSim.Verification.Campaigns;

namespace RaftSim.Simulation.Tests.States;

/// <summary>Tests the catalogue of states: as a set, as a page, and as a requirement for campaigns.</summary>
public sealed class StatesReachedTests
{
    [Fact]
    public void Sets_of_states_are_merged()
    {
        StatesReached reached = default(StatesReached).With(StatesReached.All[0]).Union(
            default(StatesReached).With(StatesReached.All[^1]));
        Assert.Equal(2, reached.Count);
        Assert.True(reached.Contains(StatesReached.All[^1]));
        Assert.Equal(StatesReached.All.Length - 2, reached.Missing.Count);
        Assert.DoesNotContain(StatesReached.All[0], reached.Missing);
    }

    [Fact]
    public void A_long_campaign_must_reach_every_state()
    {
        StatesReached reached = default;
        foreach (SimState state in StatesReached.All[1..])
        {
            reached = reached.With(state);
        }

        Duration minute = Duration.Seconds(60);
        Assert.Equal([StatesReached.All[0]], CampaignChecks.MissingStates(reached, 2_000, FaultPlan.All, minute));
        Assert.Empty(CampaignChecks.MissingStates(reached.With(StatesReached.All[0]), 2_000, FaultPlan.All, minute));
        Assert.Empty(CampaignChecks.MissingStates(reached, 1_999, FaultPlan.All, minute));
        Assert.Empty(CampaignChecks.MissingStates(reached, 2_000, FaultPlan.Of(FaultKind.Crash), minute));
        Assert.Empty(CampaignChecks.MissingStates(reached, 2_000, FaultPlan.All, Duration.Seconds(59)));
    }

    // A few worlds reach most of the catalogue, which shows that the world reports to the detector.
    [Fact]
    [Extended]
    [Slow]
    public void A_few_worlds_reach_the_common_states()
    {
        StatesReached reached = default;
        for (ulong seed = 4_000; seed < 4_030; seed++)
        {
            reached = reached.Union(SimWorld.Swarm(seed).WithStateCoverage().Run(Duration.Seconds(20)).RequireSuccess().Reached);
        }

        Assert.True(reached.Count >= 60, $"{reached}: missing are {string.Join(", ", reached.Missing)}");
        Assert.True(reached.Contains(SimState.TransferDone));
        Assert.True(reached.Contains(SimState.EarlierTermCommitted));
        Assert.True(reached.Contains(SimState.VoterStartsAgain));
    }

    [Fact]
    public void Custom_states_are_listed()
    {
        SimWorld world = new(seed: 1);
        world.Sometimes("b");
        world.Sometimes("a");
        world.Sometimes("b");
        Assert.Equal(["a", "b"], world.Result.Sometimes);
    }
}
