using System.Text.Json.Nodes;
using RaftSim.Verification.Campaigns;

namespace RaftSim.Simulation.Tests.Campaigns;

/// <summary>Tests that a result says what it has not checked, wherever it is reported.</summary>
public sealed class UncheckedTests
{
    private const string Recovery = "recovery, because more disks were lost than the cluster can tolerate";
    private const string Voters = "which servers vote and lead, because ReconciliationEnabled is false";

    [Fact]
    public void An_unchecked_recovery_passes_and_is_printed_once()
    {
        SimulationResult result = Unrecoverable(1);

        Assert.Equal("passed: no violations", result.Verdict);
        Assert.Equal([Recovery], result.Unchecked);
        Assert.Equal([$"not checked: {Recovery}"], UncheckedLines(result));
    }

    [Fact]
    public void A_campaign_counts_and_prints_what_its_worlds_left_out()
    {
        SimCampaign part = new();
        part.Add(WithoutReconciliation(1));
        part.Add(Unrecoverable(2));
        SimCampaign campaign = new();
        campaign.Add(WithoutReconciliation(3));
        campaign.Add(part);

        Assert.Null(campaign.Failure);
        Assert.Equal([new(Recovery, 1), new KeyValuePair<string, ulong>(Voters, 2)], campaign.Unchecked.ToArray());
        Assert.Equal(
            [$"not checked in 1 of 3 worlds: {Recovery}", $"not checked in 2 of 3 worlds: {Voters}"], UncheckedLines(campaign));
    }

    [Fact]
    public void A_file_keeps_what_was_left_out()
    {
        CampaignRecord record = RecordOf(WithoutReconciliation(1), Unrecoverable(2));

        Assert.Equal([Recovery, Voters], Parse(record.ToJson()).Unchecked.Keys);
        Assert.Equal(record.Campaign.Unchecked, Parse(record.ToJson()).Unchecked);
    }

    [Fact]
    public void A_file_of_an_earlier_version_keeps_its_unrecoverable_worlds()
    {
        JsonObject file = JsonNode.Parse(RecordOf(Unrecoverable(1), Unrecoverable(2)).ToJson())!.AsObject();
        Assert.True(file.Remove("Unchecked"));

        Assert.Equal([$"not checked in 2 of 2 worlds: {Recovery}"], UncheckedLines(Parse(file.ToJsonString())));
    }

    private static SimulationResult Unrecoverable(ulong seed)
    {
        SimWorld world = new(seed);
        world.RunFor(Duration.Seconds(10));
        world.Wipe(0);
        world.Wipe(1);
        return world.Run(Duration.Seconds(5));
    }

    private static SimulationResult WithoutReconciliation(ulong seed) =>
        new SimWorld(seed, 3, new() { Configure = (_, options) => options with { ReconciliationEnabled = false } })
            .Run(Duration.Seconds(5));

    private static CampaignRecord RecordOf(params SimulationResult[] results)
    {
        CampaignRecord record = new() { Program = "1", Duration = Duration.Seconds(5), Faults = FaultPlan.None };
        Array.ForEach(results, record.Add);
        return record;
    }

    private static SimCampaign Parse(string json)
    {
        Assert.True(CampaignRecord.TryParse(json, out CampaignRecord record, out string error), error);
        return record.Campaign;
    }

    private static string[] UncheckedLines(object report) =>
        [.. $"{report}".Split('\n').Where(line => line.Contains("not checked", StringComparison.Ordinal))];
}
