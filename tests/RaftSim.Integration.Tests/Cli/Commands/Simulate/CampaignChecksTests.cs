using RaftSim.Cli.Campaigns;
using RaftSim.Cli.Commands;
using RaftSim.Simulation;
using RaftSim.Simulation.Timing;
using RaftSim.Verification.Campaigns;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the exit code of a range of seeds in which no invariant was violated.</summary>
[Deterministic]
[TestGroup(TestGroup.CpuBound)]
public sealed class CampaignChecksTests
{
    private const string MissingBridge = "FAILED: never-struck: bridge was requested, but never occurred in any world: it needs "
        + "at least 3 servers, and then more time, or fewer other faults\n";

    private static readonly SimulationRequest _usual =
        new(1, 2_000, null, Duration.Seconds(60), FaultPlan.All, null, null);

    private static readonly SimulationResult _plain = new SimWorld(seed: 1, servers: 1).Result;

    [Fact]
    public void A_campaign_that_misses_a_state_exits_with_1_and_names_it()
    {
        StatesReached every =
            StatesReached.All.ToArray().Aggregate(default(StatesReached), (reached, state) => reached.With(state));
        StatesReached allButOne = StatesReached.All.ToArray().Where(state => state != SimState.SplitVote)
            .Aggregate(default(StatesReached), (reached, state) => reached.With(state));
        Assert.Equal((0, ""), Conclude(_usual, 2_000, every));
        Assert.Equal(
            (1, "FAILED: states that were never reached in any of these worlds: split-vote\n"),
            Conclude(_usual, 2_000, allButOne));
        Assert.Equal((0, ""), Conclude(_usual, 1_999, allButOne));
        Assert.Equal((0, ""), Conclude(_usual with { Servers = 3 }, 2_000, allButOne));
        Assert.Equal((0, ""), Conclude(_usual with { Faults = FaultPlan.None }, 2_000, default));
    }

    [Fact]
    public void A_campaign_that_misses_a_fault_exits_with_1_and_names_it()
    {
        SimulationRequest request = _usual with { Faults = FaultPlan.Of(FaultKind.Bridge, FaultKind.Crash) };
        SimWorld world = new(seed: 1, servers: 3);
        world.Crash(0);
        Assert.Equal((1, MissingBridge), Conclude(request, Of(1, world.Result)));
    }

    // With a chosen size or number of zones, some faults of <c>all</c> cannot be injected, so none is required. Faults that were
    // named must be injected in every campaign.
    [Fact]
    public void A_campaign_with_worlds_of_a_chosen_shape_need_not_show_every_fault()
    {
        SimCampaign campaign = Of(300, _plain);
        Assert.Equal(1, Conclude(_usual, campaign).Code);
        Assert.Equal((0, ""), Conclude(_usual, Of(299, _plain)));
        Assert.Equal((0, ""), Conclude(_usual with { Zones = 0 }, campaign));
        Assert.Equal((0, ""), Conclude(_usual with { Servers = 1 }, campaign));
        Assert.Equal(
            (1, MissingBridge),
            Conclude(_usual with { Servers = 1, Faults = FaultPlan.Of(FaultKind.Bridge) }, campaign));
    }

    [Fact]
    public void A_campaign_in_which_something_takes_too_long_exits_with_1_and_says_how_long()
    {
        SimulationRequest request = _usual with
        {
            Requirements =
            [
                new(RunMeasure.Commands, 50, Duration.Milliseconds(1_100)), new(RunMeasure.Commands, 100, Duration.Seconds(2)),
            ],
        };
        SimCampaign campaign = Of(10, _plain);
        (int code, string error) = Conclude(request, campaign);
        Assert.Equal(1, code);
        Assert.Contains("no command was acknowledged", error, StringComparison.Ordinal);
        campaign.Times.Commands.Add(Duration.Seconds(1));
        Assert.Equal((0, ""), Conclude(request, campaign));
        campaign.Times.Commands.Add(Duration.Seconds(3));
        Assert.Equal(
            (1, "FAILED: commands max <= 2s is required, but the result was 3s\n"), Conclude(request, campaign));
    }

    // The number of worlds that were not required to recover is reported, because they prove less than the others.
    [Fact]
    public void A_campaign_reports_how_many_worlds_were_unrecoverable()
    {
        SimWorld world = new(seed: 1, servers: 3);
        world.RunFor(Duration.Seconds(10));
        world.Wipe(0);
        world.Wipe(1);
        SimCampaign campaign = Of(197, _plain);
        Assert.Empty(UncheckedLines(campaign));

        campaign.Add(Of(3, world.Run(Duration.Seconds(1))));
        Assert.Equal(
            ["not checked in 3 of 200 worlds: recovery, because more disks were lost than the cluster can tolerate"],
            UncheckedLines(campaign));
    }

    private static string[] UncheckedLines(SimCampaign campaign)
    {
        using StringWriter output = new() { NewLine = "\n" };
        CampaignRecord record = new() { Program = "1", Duration = Duration.Seconds(1), Faults = FaultPlan.None };
        record.Campaign.Add(campaign);
        CampaignReport.Print(record, output);
        return [.. output.ToString().Split('\n').Where(line => line.Contains("not checked", StringComparison.Ordinal))];
    }

    private static SimCampaign Of(int worlds, SimulationResult each)
    {
        SimCampaign campaign = new();
        for (int i = 0; i < worlds; i++)
        {
            campaign.Add(each);
        }

        return campaign;
    }

    // Concludes a campaign with the given number of worlds, in which every kind of fault was injected.
    private static (int Code, string Error) Conclude(SimulationRequest request, int worlds, StatesReached reached)
    {
        FaultCounts faults = new();
        foreach (FaultKind kind in FaultCounts.Kinds)
        {
            faults.Increment(kind);
        }

        return Conclude(request, Of(worlds, _plain with { Reached = reached, Faults = faults }));
    }

    private static (int Code, string Error) Conclude(SimulationRequest request, SimCampaign campaign)
    {
        using StringWriter error = new() { NewLine = "\n" };
        CampaignRecord record = CampaignReport.Begin(request);
        record.Campaign.Add(campaign);
        int code = CampaignChecks.CheckCoverage(record, request.Requirements, error.WriteLine);
        return (code, error.ToString());
    }
}
