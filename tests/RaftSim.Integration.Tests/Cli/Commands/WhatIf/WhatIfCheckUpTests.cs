using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests the check-up of <c>raftsim what-if</c>, which runs the standard scenarios and prints one table.</summary>
[TestGroup(TestGroup.CpuBound)]
public sealed class WhatIfCheckUpTests : IDisposable
{
    private readonly WhatIfShell _shell = new();

    public void Dispose() => _shell.Dispose();

    [Fact]
    [Slow]
    public async Task A_sound_cluster_passes_and_each_row_can_be_repeated()
    {
        JsonNode checkUp = await _shell.JsonAsync("what-if --check-up --product nomad --duration 20s --seeds 1..2 --no-advice");
        Assert.True((bool)checkUp["Passed"]!);
        Assert.Equal(
            "leader passed, tolerance passed, one-more expected, zone skipped, rolling-reboot passed, replace-all passed, "
                + "partition passed",
            ResultsOf(checkUp));
        foreach (JsonNode? check in NonEmpty(checkUp["Checks"]!.AsArray().Where(static check => check!["Answer"] is not null)))
        {
            JsonNode again = await _shell.JsonAsync($"{check!["Command"]}");
            Assert.Equal(check["Answer"]!["Usual"]!["Lines"]!.ToJsonString(), again["Usual"]!["Lines"]!.ToJsonString());
        }
    }

    // Each wait of the runbook is enough for its plan under other seeds, and a third of the needed time is not.
    [Fact]
    [Slow]
    public async Task The_waits_of_the_runbook_hold_and_are_needed()
    {
        const string Cluster = "--product nomad --servers 4 --server-stabilization-time 40s";
        (int Start, string Lines)[] plans =
        [
            (90, "at 1s stop s0;at 90s restart s0;expect voters 4"),
            (1, "timing retry_join=silent,silent,silent,s3;at 1s add 1;expect vote new"),
            (1, "at 1s stop s0;expect removed s0"), (1, "at 1s crash s0;at END crash s1"),
        ];

        JsonNode checkUp = await _shell.JsonAsync($"what-if --check-up {Cluster} --seed 1");

        Assert.StartsWith(
            "4 voters tolerate only", (string?)Assert.Single(checkUp["Warnings"]!.AsArray()), StringComparison.Ordinal);
        foreach ((int place, (int start, string lines)) in NonEmpty(plans.Index()))
        {
            JsonNode wait = checkUp["Runbook"]![place]!;
            Assert.True(await SurvivesAsync(Duration.Parse((string)wait["Wait"]!), exit: 0));
            Assert.Equal(place < 3, await SurvivesAsync(Duration.Parse((string)wait["Needed"]!) / 3, exit: place < 3 ? 1 : 0));

            async Task<bool> SurvivesAsync(Duration pause, int exit)
            {
                await _shell.WriteAsync(
                    $"for END;{lines}".Replace("END", $"{Duration.Seconds(start) + pause}", StringComparison.Ordinal));
                return (bool)(await _shell.JsonAsync($"what-if q.txt {Cluster} --seeds 1..10 --no-advice", exit))["Survives"]!;
            }
        }
    }

    [Fact]
    [Slow]
    public async Task A_cluster_with_a_majority_in_one_zone_fails()
    {
        await _shell.WriteAsync("product nomad;zone <b> s0 s1;zone c s2;autopilot CleanupDeadServers=false");
        (string text, string error) = await InProcess.EndAsync(
            1, _shell.Folder, null, WhatIfShell.Split("what-if q.txt --check-up --duration 15s --seed 1 --html p.html"));
        Assert.Matches(@"\n  Zone <b> is lost +failed +lost in 1 of 1 runs +permanently\n  Zone c is lost +passed ", text);
        Assert.Matches(@"\n  [^\n]*Zone <b> is lost[^\n:]*: In this run, starting one server \(s0\) ", text);
        Assert.Matches(@"\n  Run 2 more servers, 5 in all, in 3 zones\.\n(    .*\n)+    Zone <b> is lost: ", text);
        Assert.Matches(@"\n  Set CleanupDeadServers to true\.\n    This fixes 1 of the 2 failures\.\n.*\n    Replace all ", text);
        Assert.EndsWith("error: the check-up failed: Zone <b> is lost; Replace all servers\n", error, StringComparison.Ordinal);
        string page = await _shell.ReadAsync("p.html");
        Assert.Contains("Zone &lt;b&gt; is lost", page, StringComparison.Ordinal);
        Assert.DoesNotContain("<b>", page, StringComparison.Ordinal);
    }

    [Fact]
    [Slow]
    public async Task Each_remedy_is_given_once_with_the_failures_that_it_fixes()
    {
        string text = await _shell.RunAsync(
            "what-if --product nomad --servers 2 --check-up --duration 15s --seed 1 --html p.html", exit: 1);
        string page = await _shell.ReadAsync("p.html");

        Assert.Contains(
            "\nAdvice\n  Run 1 more server, 3 in all.\n    This fixes both failures.\n", text, StringComparison.Ordinal);
        string[] sentences = ["Run 1 more server, 3 in all.", "Each also holds", "If a majority of the voters cannot come back"];
        AssertEach(sentences, sentence => Assert.Equal((1, 1), (text.AsSpan().Count(sentence), page.AsSpan().Count(sentence))));
    }

    [Fact]
    public async Task A_single_server_fails() => Assert.Equal(
        "leader failed, tolerance skipped, one-more expected, zone skipped, rolling-reboot failed, replace-all failed, "
            + "partition skipped",
        ResultsOf(await _shell.JsonAsync("what-if --check-up --servers 1 --seed 1 --no-advice", exit: 1)));

    [Fact]
    [Slow]
    public async Task The_table_fits_a_terminal_of_80_columns()
    {
        await using FakeScreen screen = new();
        await InProcess.EndAsync(
            1, _shell.Folder, screen.Connect, WhatIfShell.Split("what-if --check-up --servers 1 --seed 1 --no-advice"));
        Assert.Matches(@"(?s)\nThe leader dies +failed +lost in.* expected .*\nRolling reboot +failed ", screen.Text);
    }

    [Fact]
    [Slow]
    public async Task A_running_cluster_gets_a_check_up_without_a_scenario()
    {
        await using LocalCluster cluster = await TestBed.StartAsync();
        await using WebApplication api = await TestWeb.ServeAsync((await cluster.StabilizeAsync()).Leader);
        string text =
            await _shell.RunAsync($"what-if --from {api.Urls.Single()} --seed 1 --duration 15s --save q.txt --no-advice");
        Assert.StartsWith("Found\n  ", text, StringComparison.Ordinal);
        Assert.Equal(TableOf(text), TableOf(await _shell.RunAsync("what-if q.txt --check-up --seed 1 --no-advice")));

        static string TableOf(string text) => text.Split("The cluster passes")[1].Split("The report for each row")[0];
    }

    private static string ResultsOf(JsonNode checkUp) =>
        string.Join(", ", checkUp["Checks"]!.AsArray().Select(static check => $"{check!["Name"]} {check["Result"]}"));
}
