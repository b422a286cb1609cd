using System.Text.Json.Nodes;

namespace RaftSim.Integration.Tests.Cli;

/// <summary><c>raftsim what-if</c> tries remedies when the cluster is lost or an expectation fails.</summary>
[TestGroup(TestGroup.CpuBound)]
public sealed class WhatIfAdviceTests : IDisposable
{
    private readonly WhatIfShell _shell = new();

    public void Dispose() => _shell.Dispose();

    [Theory]
    [InlineData("for 5s;at 1s kill any 2", 0, "--more-servers 2")]
    [InlineData("for 25s;at 1s kill s0;never voters below 3", 1, "--min-quorum 3")]
    [InlineData("product nomad;servers 5;for 40s;at 1s kill s0 s1;at 26s kill s2", 0, "--spacing ")]
    [InlineData("product nomad;servers 5;for 30s;at 1s kill s0 s1;at 20s kill s2", 0, "--remove-dead")]
    [InlineData("product nomad;for 90s;at 1s add 3;at 3s kill s0 s1 s2;expect leader", 1, "--one-at-a-time --spacing ")]
    [InlineData("product nomad;for 40s;at 1s stop s0 s1;at 30s restart all;never no-leader for 15s", 1, "--one-at-a-time ")]
    [InlineData("product nomad;for 30s;at 1s stop s0;at 10s expect voters 2", 1, "--timing leave_on_terminate=true")]
    [InlineData("product nomad;timing raft_multiplier=10;for 60s;at 1s kill leader;never no-leader for 9s", 1, "multiplier=")]
    [InlineData("product nomad;for 30s;at 1s delay follower 300ms;never unhealthy", 1, "--last-contact-threshold ")]
    [InlineData("product nomad;autopilot ServerStabilizationTime=1m;for 40s;at 1s add 1;expect vote new", 1, "-time 10s")]
    [InlineData("product nomad;autopilot CleanupDeadServers=false;for 70s;at 1s kill s0;expect healthy", 1, "-servers true")]
    [InlineData(
        "product nomad;autopilot CleanupDeadServers=false;for 30s;at 1s add 3;at 3s kill s0 s1 s2", 0,
        "--one-at-a-time --spacing 2m0s --cleanup-dead-servers true")]
    [Slow]
    public async Task A_remedy_is_printed_with_the_command_that_shows_it(string scenario, int exit, string option)
    {
        await _shell.WriteAsync(scenario);
        JsonArray remedies = (await _shell.JsonAsync("what-if q.txt --seeds 1..2", exit))["Advice"]!["Remedies"]!.AsArray();
        Assert.Contains(remedies, remedy => ((string)remedy!["Command"]!).Contains(option, StringComparison.Ordinal));
        foreach (JsonNode? remedy in remedies)
        {
            JsonNode again = await _shell.JsonAsync((string)remedy!["Command"]!);
            Assert.Equal((string?)remedy["Verdict"], (string?)again["Verdict"]);
            Assert.Equal(2, (int)again["SurvivedRuns"]!);
        }
    }

    [Fact]
    public async Task The_order_is_verdict_then_report_then_recovery_then_advice()
    {
        string text = await _shell.RunAsync("what-if --kill 2 --duration 20s --seeds 1..2");
        Assert.Matches(
            @"(?s)^[^\n]+\nProduct: RaftSim\n\nLost\.[^\n]*\nThe cluster is lost in 2 of 2 runs[^\n]*\n\n"
                + @"The most common.*\n\nRecovery\n  In the [^\n]* \(seed \d\), starting one server [^\n]*\n"
                + @"  If a majority of the voters cannot come back, use 'raftsim storage recover'[^\n]*\n\nAdvice\n"
                + @"  Run 2 more servers, 5 in all\.\n    Cost: 2 more machines[^\n]*\n    Survives weakened[^\n]*\n"
                + @"    [^\n]* --servers 5\n",
            text);
    }

    [Theory]
    [InlineData("servers 4;zones 2;at 1s kill z0", "1 more machine, to which every write is sent, and a third site")]
    [InlineData("zone a s0 s1 s2;at 1s kill s0 s1", "2 more machines, to which every write is sent, and 2 more sites")]
    [Slow]
    public async Task The_cost_of_more_servers_includes_their_new_sites(string scenario, string cost)
    {
        await _shell.WriteAsync($"product nomad;for 9s;{scenario}");
        JsonArray remedies = (await _shell.JsonAsync("what-if q.txt --seed 1"))["Advice"]!["Remedies"]!.AsArray();
        Assert.Contains(cost, remedies.Select(static remedy => (string?)remedy!["Cost"]));
    }

    [Fact]
    [Slow]
    public async Task A_remedy_must_work_under_every_seed()
    {
        await _shell.WriteAsync("product nomad-enterprise;servers 4;replica s3;for 9s;at 1s kill any 3");
        JsonNode fewer = await _shell.JsonAsync("what-if q.txt --seeds 1..8 --more-servers 2 --no-advice");
        Assert.InRange((int)fewer["SurvivedRuns"]!, 1, 7);
        Assert.Null(fewer["Advice"]);
        JsonNode advice = (await _shell.JsonAsync("what-if q.txt --seeds 1..8"))["Advice"]!;
        Assert.EndsWith(
            " --more-servers 4", (string?)Assert.Single(advice["Remedies"]!.AsArray())!["Command"], StringComparison.Ordinal);
    }

    // A remedy that passes the asked seeds is still left out if it needs luck or exact timing, makes the number of voters
    // even, or only adds to another one.
    [Theory]
    [InlineData(
        "timing leave_on_terminate=true;for 60s;at 1s add 3;at 4s stop s0;at 6s stop s1;at 15s stop s2;leads s2;"
            + "autopilot ServerStabilizationTime=30s",
        "--server-stabilization-time 1s")]
    [InlineData("servers 2;for 9s;at 1s kill s0", "--more-servers 2")]
    [InlineData("servers 5;for 40s;at 1s kill s0 s1;at 26s kill s2", "--one-at-a-time --spacing 2m0s")]
    [Slow]
    public async Task A_poor_remedy_is_left_out(string scenario, string poor)
    {
        await _shell.WriteAsync($"product nomad;{scenario}");
        Assert.True((bool)(await _shell.JsonAsync($"what-if q.txt --seeds 1..3 {poor}"))["Survives"]!);

        JsonArray remedies = (await _shell.JsonAsync("what-if q.txt --seeds 1..3"))["Advice"]!["Remedies"]!.AsArray();

        Assert.NotEmpty(remedies);
        Assert.DoesNotContain(poor.Split(" --")[0], remedies.ToJsonString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("crash s0 s1 s2")]
    [InlineData("kill all")]
    [Slow]
    public async Task Without_a_remedy_the_advice_is_to_recover(string failure)
    {
        await _shell.WriteAsync($"for 5s;at 1s {failure}");
        string text = await _shell.RunAsync("what-if q.txt --seed 1");
        string[] parts = text.Split(["\nRecovery\n", "\nAdvice\n"], StringSplitOptions.None);
        Assert.StartsWith("  None of these works with a margin, alone or in pairs: ", parts[2], StringComparison.Ordinal);
        Assert.Contains("raftsim storage recover", parts[1], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("for 5s;at 1s kill any 1")]
    [InlineData("for 5s;at 1s kill any 2;expect no-leader")]
    [Slow]
    public async Task An_expected_outcome_gets_no_advice(string scenario)
    {
        await _shell.WriteAsync(scenario);
        Assert.Null((await _shell.JsonAsync("what-if q.txt --seed 1"))["Advice"]);
    }
}
