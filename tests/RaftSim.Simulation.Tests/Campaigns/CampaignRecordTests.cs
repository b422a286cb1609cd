using RaftSim.Verification.Campaigns;

namespace RaftSim.Simulation.Tests.Campaigns;

/// <summary>Tests the records of parts of a campaign, and how they are joined.</summary>
public sealed class CampaignRecordTests
{
    private static readonly FaultPlan _plan = FaultPlan.Of(FaultKind.Crash, FaultKind.Bridge);

    [Fact]
    public void Merged_parts_equal_one_run()
    {
        CampaignRecord whole = Run(1, 12);
        CampaignRecord joined = Written(Run(4, 6));
        foreach (CampaignRecord part in new[] { Run(10, 12), Run(1, 3), Run(7, 9) })
        {
            Assert.True(joined.TryAdd(Written(part), out string error), error);
        }

        Assert.Equal("1..12", joined.Seeds.ToString());
        Assert.NotEmpty(whole.Campaign.Failures);
        Assert.True(whole.Campaign.Times.Commands.Count > 0);
        Assert.Equal(whole.ToJson(), joined.ToJson());
    }

    [Fact]
    public void Requested_seeds_that_have_not_run_are_known()
    {
        CampaignRecord record = Run(3, 4);
        Assert.Equal("", record.Missing.ToString());
        Assert.True(record.Requested.TryAdd(1, 9));
        CampaignRecord part = Run(6, 6);
        Assert.True(part.Requested.TryAdd(5, 12));
        record = Written(record);
        Assert.True(record.TryAdd(Written(part), out string error), error);
        Assert.Equal("1..2, 5..5, 7..12", record.Missing.ToString());
        Assert.Equal((UInt128)9, record.Missing.Count);

        CampaignRecord every = Empty("1", Duration.Seconds(5));
        Assert.True(every.Requested.TryAdd(0, ulong.MaxValue));
        Assert.Equal((UInt128)ulong.MaxValue + 1, every.Missing.Count);
        Assert.True(every.Seeds.TryAdd(ulong.MaxValue, ulong.MaxValue));
        Assert.Equal($"0..{ulong.MaxValue - 1}", every.Missing.ToString());
    }

    [Fact]
    public void Parts_that_do_not_belong_together_are_rejected()
    {
        CampaignRecord record = Run(1, 2);
        string before = record.ToJson();
        Assert.Equal("seeds 2..3: some are in another file, too", Reject(record, Run(2, 3)));
        Assert.Equal("it was run by version 2, but the others by 1", Reject(record, Empty("2", Duration.Seconds(5))));
        Assert.Equal(
            "it was run with --duration 6s --faults crash,bridge, but the others with --duration 5s --faults crash,bridge",
            Reject(record, Empty("1", Duration.Seconds(6))));
        Assert.Equal(before, record.ToJson());
    }

    [Fact]
    public void Merging_a_part_does_not_copy_the_seeds_of_the_earlier_parts()
    {
        Assert.InRange(BytesForOnePart(ranges: 2_000), 0, 2 * BytesForOnePart(ranges: 20));

        static long BytesForOnePart(ulong ranges)
        {
            CampaignRecord record = Empty("1", Duration.Seconds(5));
            for (ulong seed = 2; seed <= 2 * ranges; seed += 2)
            {
                Assert.True(record.Seeds.TryAdd(seed, seed));
            }

            Assert.True(record.TryAdd(Run(1, 1), out string error), error);
            CampaignRecord part = Run(3, 3);
            long before = GC.GetAllocatedBytesForCurrentThread();
            Assert.True(record.TryAdd(part, out error), error);
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    [Theory]
    [InlineData("\"Format\": 1", "\"Format\": 2", "format 2 is not 1: another version wrote it")]
    [InlineData("\"Worlds\": 2", "\"Worlds\": 3", "the number of worlds, 3, differs from the number of seeds, 2")]
    [InlineData("\"1..2\"", "\"2..1\"", "Seeds \"2..1\" is not a range A..B, or overlaps another one")]
    [InlineData("\"Struck\": {", "\"Struck\": { \"rain\": 1,", "Struck: there is no fault \"rain\"")]
    [InlineData("{", "[", "it was not written by simulate --results")]
    [InlineData("\"Events\":", "\"Evens\":", "it was not written by simulate --results")]
    [InlineData("\"Program\": \"1\"", "\"Program\": null", "it was not written by simulate --results")]
    [InlineData("\"1..2\"", "null", "Seeds \"\" is not a range A..B, or overlaps another one")]
    public void A_corrupt_file_is_rejected_with_the_cause(string text, string corrupt, string reason)
    {
        string json = Run(1, 2).ToJson();
        Assert.Contains(text, json, StringComparison.Ordinal);
        int at = json.IndexOf(text, StringComparison.Ordinal);
        Assert.False(CampaignRecord.TryParse(json[..at] + corrupt + json[(at + text.Length)..], out _, out string error));
        Assert.Equal(reason, error);
    }

    [Fact]
    public void The_count_of_a_removed_fault_is_skipped()
    {
        string json = Run(1, 2).ToJson();
        string earlier = json.Replace("\"Struck\": {", "\"Struck\": { \"old-release\": 1,", StringComparison.Ordinal);
        Assert.NotEqual(json, earlier);
        Assert.True(CampaignRecord.TryParse(earlier, out CampaignRecord? record, out string error), error);
        Assert.Equal(json, record.ToJson());
    }

    [Fact]
    public void Seeds_are_kept_as_few_ranges()
    {
        SeedSet seeds = new();
        Assert.True(seeds.TryAdd(5, 5));
        Assert.True(seeds.TryAdd(ulong.MaxValue, ulong.MaxValue));
        Assert.True(seeds.TryAdd(0, 3));
        Assert.Equal("0..3, 5..5, 18446744073709551615..18446744073709551615", seeds.ToString());
        Assert.False(seeds.TryAdd(3, 4));
        Assert.False(seeds.TryAdd(4, ulong.MaxValue));
        Assert.True(seeds.TryAdd(4, 4));
        Assert.True(seeds.TryAdd(6, ulong.MaxValue - 1));
        Assert.Equal("0..18446744073709551615", seeds.ToString());
        Assert.Throws<ArgumentException>(() => seeds.TryAdd(2, 1));
    }

    private static string Reject(CampaignRecord record, CampaignRecord part)
    {
        Assert.False(record.TryAdd(part, out string error));
        return error;
    }

    private static CampaignRecord Written(CampaignRecord record)
    {
        Assert.True(CampaignRecord.TryParse(record.ToJson(), out CampaignRecord read, out string error), error);
        return read;
    }

    // A single server has no links for bridge faults, so its worlds fail.
    private static CampaignRecord Run(ulong first, ulong last)
    {
        CampaignRecord record = Empty("1", Duration.Seconds(5));
        for (ulong seed = first; seed <= last; seed++)
        {
            record.Add(SimWorld.Swarm(seed, seed % 5 == 0 ? 1 : 3, _plan).Run(record.Duration));
        }

        return record;
    }

    private static CampaignRecord Empty(string program, Duration duration) =>
        new() { Program = program, Duration = duration, Faults = _plan };
}
