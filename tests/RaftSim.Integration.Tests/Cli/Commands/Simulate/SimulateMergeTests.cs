using System.Text.RegularExpressions;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests <c>raftsim simulate --shard … --results …</c> and <c>raftsim simulate merge</c>.</summary>
[Deterministic]
[TestGroup(TestGroup.CpuBound)]
public sealed class SimulateMergeTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Four_merged_shards_equal_the_single_run()
    {
        const string Worlds = "simulate --seeds 1..10 --duration 5s --servers 1 --faults crash,bridge";
        string report = await RunAsync($"{Worlds} --results whole.json");
        for (int share = 0; share < 4; share++)
        {
            await SucceedAsync($"{Worlds} --shard {share}/4 --results {share}.json");
        }

        string together = await RunAsync("simulate merge 2.json 0.json 3.json 1.json --results all.json");
        Assert.Equal(Read("whole.json"), Read("all.json"));
        Assert.Equal(Last(report), Last(together));
    }

    [Fact]
    public async Task Failed_seeds_are_listed_in_the_merged_report()
    {
        FailingRange.Run(FailingRange.Request with { ResultsFile = "x.json" }, _directory.Path);

        Assert.Matches("3 of 3 seeds failed\nseed 7 FAILED after ", await RunAsync("simulate merge x.json"));
    }

    [Fact]
    public async Task Time_limits_apply_to_the_merged_report()
    {
        await SucceedAsync("simulate --seeds 1..2 --duration 5s --faults none --results x.json");
        string[] merge = ["simulate", "merge", "x.json", "--require"];
        await InProcess.EndAsync(0, _directory.Path, null, [.. merge, "commands max <= 1h"]);
        (_, string error) = await InProcess.EndAsync(1, _directory.Path, null, [.. merge, "commands p50 <= 1us"]);
        Assert.StartsWith("FAILED: commands p50 <= 1µs is required, but the result was ", error, StringComparison.Ordinal);
        Assert.StartsWith(
            "error: --require fast: must be commands, ",
            await InProcess.FailAsync(_directory.Path, null, [.. merge, "fast"]),
            StringComparison.Ordinal);
    }

    [Fact]
    [Extended]
    public async Task Missing_seeds_are_reported()
    {
        const string Worlds = "simulate --seeds 1..8 --duration 1s --faults none";
        await SucceedAsync($"{Worlds} --shard 0/4 --results 0.json");
        await SucceedAsync($"{Worlds} --shard 2/4 --results 2.json");
        (string text, string error) = await InProcess.EndAsync(
            1, _directory.Path, null, "simulate", "merge", "0.json", "2.json", "--results", "some.json");
        Assert.Equal("FAILED: results of 4 of 8 seeds are missing: 3..4, 7..8\n", error);
        Assert.DoesNotContain("passed", text, StringComparison.Ordinal);

        await SucceedAsync($"{Worlds} --shard 1/4 --results 1.json");
        await SucceedAsync($"{Worlds} --shard 3/4 --results 3.json");
        await SucceedAsync("simulate merge 3.json some.json 1.json");
        string old = new Regex("\"Requested\": \\[[^]]*\\],").Replace(Read("0.json"), "");
        Assert.NotEqual(old, Read("0.json"));
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "old.json"), old);
        await SucceedAsync("simulate merge old.json");
    }

    [Theory]
    [InlineData("simulate --seeds 1..9 --shard 4/4",
        "--shard 4/4: must be I/N, the shard number (from 0) and the number of shards")]
    [InlineData("simulate --seeds 1..3 --shard 0/4", "--shard 0/4: 3 seeds are too few for 4 shards")]
    [InlineData("simulate --seed 1 --results x.json", "--results x.json: can be used only with --seeds")]
    [InlineData("simulate merge none.json", "merge none.json: ")]
    public async Task A_wrong_argument_is_named_with_its_rule(string line, string message)
    {
        string error = await InProcess.FailAsync(_directory.Path, null, line.Split(' '));
        Assert.StartsWith($"error: {message}", error, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFileSystemEntries(_directory.Path));
    }

    private static string Last(string report) => report.TrimEnd().Split('\n')[^1];

    private string Read(string file) => File.ReadAllText(Path.Combine(_directory.Path, file));

    private async Task SucceedAsync(string line) => await InProcess.EndAsync(0, _directory.Path, null, line.Split(' '));

    // These campaigns fail, because a single server has no links for bridge faults.
    private async Task<string> RunAsync(string line)
    {
        (string report, string error) = await InProcess.EndAsync(1, _directory.Path, null, line.Split(' '));
        Assert.Contains("FAILED: never-struck: bridge was requested", error, StringComparison.Ordinal);
        return report;
    }
}
