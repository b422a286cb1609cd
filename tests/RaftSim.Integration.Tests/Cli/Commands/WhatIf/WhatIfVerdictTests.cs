using System.Text.Json.Nodes;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests that a verdict gives its reason and its low point, and that the joining of Nomad decides it.</summary>
[Deterministic]
[TestGroup(TestGroup.CpuBound)]
public sealed class WhatIfVerdictTests : IDisposable
{
    private const string Nomad = "what-if --product nomad --no-advice ";

    private readonly WhatIfShell _shell = new();

    public void Dispose() => _shell.Dispose();

    [Theory]
    [InlineData("--servers 3 --stop 2", "Lost. In the end, only 1 of 3 voters works, and a majority is 2.\n")]
    [InlineData(
        "--kill follower --restart-after 30s", "Recovers fully. At the lowest point: 2 working voters, failure tolerance 0.")]
    [InlineData("--kill follower --restart-after 30s", " 1 (really 0) ")]
    public async Task A_verdict_says_why(string options, string text) =>
        Assert.Contains(text, await _shell.RunAsync(Nomad + options + " --seeds 1..3"), StringComparison.Ordinal);

    [Fact]
    public async Task The_worst_run_is_the_one_that_the_grade_describes()
    {
        JsonNode result = await _shell.JsonAsync(Nomad + "--servers 5 --kill 1 --restart-after 40s --duration 60s --seeds 1..20");

        int voters = result["Worst"]!["Voters"]!.AsArray().Count;
        Assert.Contains($"at worst, {voters} working voters (was 5)", $"{result["Headline"]}", StringComparison.Ordinal);
    }

    // The replacement must vote within 32 s of its start.
    [Theory]
    [InlineData("at 10s kill s0", "weakened")]
    [InlineData("at 10s crash s0", "lost")]
    [InlineData("at 10s stop s0;at 20s crash s0", "lost")]
    [InlineData("at 10s crash s0;timing retry_join=s2,s1,s0", "weakened")]
    [InlineData("at 10s crash s0;timing retry_join=auto", "weakened")]
    [InlineData("at 10s kill s0;timing retry_join=silent,s2", "lost")]
    [InlineData("down s0", "may-be-lost")]
    public async Task A_silent_address_delays_the_join(string lines, string grade)
    {
        await _shell.WriteAsync($"{lines};for 170s;at 80s add 1;at 112s kill s1");

        Assert.Equal(grade, $"{(await _shell.JsonAsync(Nomad + "q.txt --seeds 1..6"))["Grade"]}");
    }

    [Fact]
    public async Task An_unknown_server_to_join_is_refused() => Assert.Contains(
        "retry_join 's9': must be an initial server",
        await InProcess.FailAsync(_shell.Folder, null, WhatIfShell.Split(Nomad + "--kill 1 --timing retry_join=s0,s9")),
        StringComparison.Ordinal);
}
