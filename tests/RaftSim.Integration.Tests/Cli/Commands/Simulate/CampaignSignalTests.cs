using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests a campaign in a process of its own.</summary>
[TestGroup(TestGroup.CpuBound)]
[Slow]
public sealed class CampaignSignalTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [FactOn(Systems.Unix)]
    public async Task An_interrupted_campaign_reports_and_writes_its_files()
    {
        await using ChildServer run = ChildServer.Start(
            _directory.Path, "simulate", "--seeds", $"7..{ulong.MaxValue}", "--duration", "1s", "--hashes", "with a space");

        await run.Error.WaitForAsync("running: ");

        Assert.Equal(1, await run.TerminateAsync());
        Assert.Contains("interrupted: not all seeds have run\n", run.Error.Text, StringComparison.Ordinal);
        Assert.Single(run.Out.Text.Split('\n'), line => line.StartsWith("seeds 7..", StringComparison.Ordinal));
        Assert.True(File.Exists(Path.Combine(_directory.Path, "with a space")));
    }
}
