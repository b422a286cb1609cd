using RaftSim.Cli.Commands;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Simulation;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests that <c>raftsim simulate</c> starts long campaigns with the runtime settings that suit them.</summary>
[Extended]
[Collection(Exclusive.Name)]
public sealed class CampaignMemoryTests : IDisposable
{
    private const long Gigabyte = 1L << 30;

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    // A long campaign gets a heap of 128 MB for each processor. Smaller and then fewer heaps keep them within a sixteenth
    // of the memory. Other variables stay.
    [Theory]
    [InlineData(2, 24, "2", "8000000", "4000000")]
    [InlineData(12, 24, "c", "8000000", "4000000")]
    [InlineData(2, 1, "2", "2000000", "1000000")]
    [InlineData(64, 1, "4", "1000000", "800000")]
    public void A_long_campaign_gets_memory_in_proportion_to_the_processors(
        int processors, long gigabytes, string heaps, string size, string region)
    {
        IReadOnlyDictionary<string, string>? chosen =
            CampaignMemory.Choose(Range(1, 20), Environment("HOME=/home"), processors, gigabytes * Gigabyte);

        Assert.NotNull(chosen);
        Assert.Equal(
            [
                "DOTNET_GCDynamicAdaptationMode", "DOTNET_GCHeapCount", "DOTNET_GCNoAffinitize", "DOTNET_GCRegionSize",
                "DOTNET_GCgen0size", "DOTNET_TC_CallCountingDelayMs", "DOTNET_TieredPGO", "DOTNET_gcConcurrent",
                "DOTNET_gcServer", "HOME",
            ],
            chosen.Keys.Order(StringComparer.Ordinal));
        Assert.Equal(("1", heaps), (chosen["DOTNET_gcServer"], chosen["DOTNET_GCHeapCount"]));
        Assert.Equal(size, chosen["DOTNET_GCgen0size"]);
        Assert.Equal(region, chosen["DOTNET_GCRegionSize"]);
        Assert.Equal("0", chosen["DOTNET_gcConcurrent"]);
        Assert.Equal("/home", chosen["HOME"]);
    }

    // The compiler measures the program only in campaigns of 10 hours and more, unless the user has decided otherwise.
    [Theory]
    [InlineData(599, "HOME=/home", "0")]
    [InlineData(600, "HOME=/home", null)]
    [InlineData(599, "DOTNET_TieredPGO=1", "1")]
    public void A_short_campaign_runs_without_a_profile(ulong seeds, string variable, string? profile) => Assert.Equal(
        profile,
        CampaignMemory.Choose(Range(1, seeds), Environment(variable), 2, Gigabyte)!.GetValueOrDefault("DOTNET_TieredPGO"));

    [Fact]
    public void The_process_restarts_only_when_that_saves_time()
    {
        Assert.Null(CampaignMemory.Choose(Range(1, 19), Environment("HOME=/home"), 2, Gigabyte));
        Assert.Null(CampaignMemory.Choose(Range(1, 20) with { IsRange = false }, Environment("HOME=/home"), 2, Gigabyte));
        foreach (string setting in new[] { "DOTNET_gcServer=1", "DOTNET_GCHeapCount=4", "COMPlus_GCgen0size=4000000" })
        {
            Assert.Null(CampaignMemory.Choose(Range(1, 20), Environment(setting), 2, Gigabyte));
        }

        SimulationRequest all = Range(0, ulong.MaxValue);
        IReadOnlyDictionary<string, string>? chosen = CampaignMemory.Choose(all, Environment("HOME=/home"), 2, Gigabyte);
        Assert.NotNull(chosen);
        Assert.Null(CampaignMemory.Choose(all, chosen, 2, Gigabyte));
    }

    // The second start is the same process, so signals reach the campaign, and its caller gets the exit code.
    [FactOn(Systems.Unix)]
    public async Task A_campaign_that_started_again_is_interrupted_as_usual()
    {
        await using ChildServer run = ChildServer.Start(
            _folder.Path, "simulate", "--seeds", $"7..{ulong.MaxValue}", "--duration", "1s", "--hashes", "with a space");

        await run.Out.WaitForAsync("seeds 7..");
        if (OperatingSystem.IsLinux())
        {
            string variables = await File.ReadAllTextAsync($"/proc/{run.Id}/environ");
            Assert.Contains("\0DOTNET_GCgen0size=", variables, StringComparison.Ordinal);
        }

        await run.Error.WaitForAsync("running: ");
        Assert.Equal(1, await run.TerminateAsync());
        Assert.Contains("interrupted: not all seeds have run\n", run.Error.Text, StringComparison.Ordinal);
        Assert.Single(run.Out.Text.Split('\n'), line => line.StartsWith("seeds 7..", StringComparison.Ordinal));
        Assert.True(File.Exists(Path.Combine(_folder.Path, "with a space")));
    }

    private static SimulationRequest Range(ulong first, ulong last) =>
        new(first, last, null, Duration.Seconds(60), FaultPlan.All, null, null) { IsRange = true };

    private static Dictionary<string, string> Environment(string variable)
    {
        string[] parts = variable.Split('=');
        return new(StringComparer.Ordinal) { [parts[0]] = parts[1] };
    }
}
