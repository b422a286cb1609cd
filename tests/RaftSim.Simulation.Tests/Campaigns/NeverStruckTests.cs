namespace RaftSim.Simulation.Tests.Campaigns;

/// <summary>Tests that a campaign needs each named fault in one of its worlds only.</summary>
public sealed class NeverStruckTests
{
    [Fact]
    public void A_fault_of_another_world_counts_in_any_order_and_across_campaigns()
    {
        SimulationResult lacking = Run(1, servers: 2, FaultKind.Bridge);
        SimulationResult complete = Run(2, servers: 3, FaultKind.Bridge).RequireSuccess();
        SimCampaign merged = Of(complete);
        merged.Add(Of(lacking));

        Assert.Equal("never-struck", lacking.Violation?.Checker);
        AssertEach([Of(lacking, complete), Of(complete, lacking), merged], (SimCampaign campaign) =>
        {
            Assert.Null(campaign.Failure);
            Assert.StartsWith("2 worlds, 0 failed", campaign.ToString(), StringComparison.Ordinal);
        });
    }

    [Fact]
    public void A_fault_that_no_world_had_still_fails_and_is_the_only_one_named()
    {
        SimCampaign campaign = new();
        campaign.Add(Of(Run(1, servers: 2, FaultKind.Bridge, FaultKind.Skew)));
        Assert.Matches("^bridge .*; skew |^skew .*; bridge ", campaign.Failure?.Violation?.Explanation);

        campaign.Add(Run(2, servers: 3, FaultKind.Bridge, FaultKind.Skew));
        Assert.Equal(1UL, campaign.Failure?.Seed);
        Assert.Equal([1UL, 2UL], campaign.Failures.Select(failure => failure.Seed));
        AssertEach(campaign.Failures, failure => Assert.Matches("^skew was requested[^;]*$", failure.Explanation));
    }

    [Fact]
    public void Another_violation_is_never_disregarded()
    {
        SimulationResult failed = Run(3, servers: 2, FaultKind.Bridge)
            with { Violation = new("mine", Duration.Zero, "it is so") };

        SimCampaign campaign = Of(Run(1, servers: 2, FaultKind.Bridge), failed, Run(2, servers: 3, FaultKind.Bridge));

        Assert.Same(failed, campaign.Failure);
        Assert.Equal("mine", Assert.Single(campaign.Failures).Checker);
    }

    [Fact]
    public void A_fault_that_only_the_last_checks_caused_does_not_count()
    {
        // The count is changed afterwards, as by the check of skipped commands, which kills servers.
        SimulationResult lacking = Run(1, servers: 2, FaultKind.Bridge);
        lacking.Faults.Increment(FaultKind.Bridge);
        SimCampaign campaign = new();

        campaign.Add(Of(lacking));

        Assert.Equal([FaultKind.Bridge], campaign.NeverStruck(FaultKind.Bridge));
        Assert.Same(lacking, campaign.Failure);
    }

    private static SimulationResult Run(ulong seed, int servers, params FaultKind[] kinds) =>
        new SimWorld(seed, servers).WithFaults(FaultPlan.Of(kinds)).Run(Duration.Seconds(20));

    private static SimCampaign Of(params SimulationResult[] results)
    {
        SimCampaign campaign = new();
        Array.ForEach(results, campaign.Add);
        return campaign;
    }
}
