namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests the combined results of many worlds.</summary>
public sealed class SimCampaignTests
{
    [Fact]
    public void Custom_states_can_be_required_of_a_campaign()
    {
        SimCampaign campaign = new();
        for (ulong seed = 1; seed <= 20; seed++)
        {
            SimWorld world = new(seed, servers: 3);
            world.RunFor(Duration.Seconds(3));
            world.Crash(0);
            world.RunFor(Duration.Seconds(6));
            world.Sometimes($"led by {world.Leader}");
            campaign.Add(world.Result);
        }

        Assert.Equal(20UL, campaign.Worlds);
        Assert.Equal(20UL, campaign.Sometimes.Values.Aggregate((left, right) => left + right));
        Assert.Equal(["led by 0", "led by 3"], campaign.NeverReached("led by 0", "led by 1", "led by 2", "led by 3"));
        Assert.Null(campaign.Failure);
    }

    // A checker counts only in worlds in which it had something to check. Without a second leader there is
    // nothing to compare the first one with, and without a lease there is no promise.
    [Fact]
    public void Worlds_in_which_a_checker_had_something_to_check_are_counted()
    {
        SimCampaign campaign = new();
        for (ulong seed = 1; seed <= 4; seed++)
        {
            SimWorld world = new(seed, servers: 3);
            world.RunFor(Duration.Seconds(5));
            if (seed == 4)
            {
                world.Crash(world.Leader!.Value);
                world.RunFor(Duration.Seconds(5));
            }

            campaign.Add(world.Result);
        }

        Assert.Equal(1UL, campaign.Judged["election-safety"]);
        Assert.Equal(4UL, campaign.Judged["elected-by-majority"]);
        Assert.Equal(0UL, campaign.Judged["lease-promises"]);
        Assert.False(campaign.Judged.ContainsKey("registry"));
    }

    // After the faults, most worlds of a swarm stay quiet for long enough to check whether a majority makes
    // progress. The faults themselves last only five seconds, which is too short for that.
    [Fact]
    [Extended]
    public void Liveness_under_faults_is_checked_in_the_quiet_period_after_them()
    {
        SimCampaign campaign = new();
        for (ulong seed = 1; seed <= 10; seed++)
        {
            campaign.Add(SimWorld.Swarm(seed, servers: 3).Run(Duration.Seconds(5)).RequireSuccess());
        }

        Assert.InRange(campaign.Judged["liveness-under-faults"], 4UL, 10UL);
        Assert.InRange(campaign.Judged["all-follow"], 4UL, 10UL);
    }

    [Fact]
    public void The_order_of_results_makes_no_difference()
    {
        List<SimulationResult> results = [];
        for (ulong seed = 1; seed <= 6; seed++)
        {
            SimulationResult result = new SimWorld(seed, servers: 3).WithStateCoverage()
                .WithFaults(FaultPlan.Of(FaultKind.Crash)).Run(Duration.Seconds(10));
            results.Add(seed is 3 or 5
                ? result with { Violation = new Violation("mine", Duration.Zero, "it is so") }
                : result);
        }

        SimCampaign forward = new();
        SimCampaign backward = new();
        results.ForEach(forward.Add);
        results.Reverse();
        results.ForEach(backward.Add);
        Assert.Equal(3UL, forward.Failure?.Seed);
        Assert.Equal(3UL, backward.Failure?.Seed);
        Assert.Equal(forward.TraceSum, backward.TraceSum);
        Assert.Equal(forward.Reached, backward.Reached);
        Assert.Equal(forward.Events, backward.Events);
        Assert.Equal(forward.Simulated, backward.Simulated);
        Assert.Equal(forward.Times.ToString(), backward.Times.ToString());
        Assert.Equal(forward.Faults.Describe([]), backward.Faults.Describe([]));
        Assert.Equal([FaultKind.Wipe], forward.NeverStruck(FaultKind.Crash, FaultKind.Wipe));
    }
}
