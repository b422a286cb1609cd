using System.Text.Json.Nodes;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests that a verdict gives its reason and its low point, and that a report says only what has happened.</summary>
[Deterministic]
[TestGroup(TestGroup.CpuBound)]
public sealed class WhatIfVerdictTests : IDisposable
{
    private const string Nomad = "what-if --product nomad --no-advice ";

    private readonly WhatIfShell _shell = new();

    public void Dispose() => _shell.Dispose();

    [Theory]
    [InlineData("--servers 3 --stop 2", "Lost. In the end, only 1 of 3 voters works, and a majority is 2.\n")]
    [InlineData("--servers 3 --stop 3", "Lost. In the end, no voter works, and a majority is 2.\n")]
    [InlineData(
        "--kill follower --restart-after 30s", "Recovers fully. At the lowest point: 2 working voters, failure tolerance 0.")]
    [InlineData("--kill follower --restart-after 30s", " 1 (really 0) ")]
    public async Task A_verdict_says_why(string options, string text) =>
        Assert.Contains(text, await _shell.RunAsync(Nomad + options + " --seeds 1..3"), StringComparison.Ordinal);

    [Theory]
    [InlineData("at 10s kill leader;at 40s restart all")]
    [InlineData("at 10s isolate follower;at 50s heal")]
    [InlineData("at 10s pause follower 40s")]
    public async Task A_run_without_a_length_lasts_until_a_returning_server_votes(string lines)
    {
        await _shell.WriteAsync(lines);

        JsonNode result = await _shell.JsonAsync("what-if q.txt --seed 34 --no-advice");

        Assert.Equal(3, result["Worst"]!["Voters"]!.AsArray().Count);
    }

    [Fact]
    public async Task A_run_that_ends_before_a_promotion_says_how_long_it_must_be()
    {
        const string Command = "what-if --kill leader --restart-after 30s --seed 34 --no-advice --duration ";
        const string Notice = "may not have finished when the run ends. To see its result, run it with --duration 1m10s.";

        Assert.Contains(Notice, await _shell.RunAsync(Command + "45s"), StringComparison.Ordinal);
        Assert.DoesNotMatch("weakened|may not have finished", await _shell.RunAsync(Command + "1m10s"));
    }

    [Theory]
    [InlineData("at 1s kill s0 s1;at 5s add 1", "s3 starts and asks to join.")]
    [InlineData("at 1s kill s0 s1;at 5s remove s2 s0", "The operator asks to remove s0.")]
    [InlineData("at 1s kill s0 s1;at 5s transfer s2 s0", "The operator asks to transfer leadership to s0.")]
    [InlineData("at 1s kill s0 s1;at 5s autopilot s2 MinQuorum=3", "The operator asks to set MinQuorum=3.")]
    public async Task A_request_is_not_reported_as_its_success(string lines, string sentence)
    {
        await _shell.WriteAsync($"for 9s;{lines}");

        Assert.Contains(sentence, await _shell.RunAsync("what-if q.txt --seed 1 --no-advice"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_health_that_is_not_checked_yet_shows_the_true_tolerance()
    {
        const string Command = "what-if --servers 9 --stop leader --seed 1 --duration 12s --no-advice";

        Assert.Matches(@"\n  10s +not checked +- \(really 3\) +s0 stops\.", await _shell.RunAsync(Command));
        Assert.Equal(3, (int)(await _shell.JsonAsync(Command))["Usual"]!["Lines"]![0]!["FailureTolerance"]!);
    }

    [Theory]
    [InlineData("for 9s;at 1s delay all 50ms;at 1s transfer s0 s1", "All servers stay healthy in 2 of 2 runs.")]
    [InlineData("for 1200ms;at 1s kill s0", "A new leader has not checked the health yet at the end in 2 of 2 runs.")]
    public async Task A_health_that_is_not_checked_yet_does_not_count_as_unhealthy(string lines, string summary)
    {
        await _shell.WriteAsync($"leads s0;{lines}");

        Assert.Equal(summary, (string?)(await _shell.JsonAsync("what-if q.txt --seeds 1..2 --no-advice"))["Summary"]![0]);
    }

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
