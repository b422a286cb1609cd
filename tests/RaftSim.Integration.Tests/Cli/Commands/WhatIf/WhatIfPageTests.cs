using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests that the page of <c>raftsim what-if --html</c> has every line that the terminal prints.</summary>
[TestGroup(TestGroup.CpuBound)]
public sealed partial class WhatIfPageTests : IDisposable
{
    private readonly WhatIfShell _shell = new();

    public void Dispose() => _shell.Dispose();

    [Theory]
    [InlineData("--stop leader --duration 20s --seed 1", 0, "Seed 1")]
    [InlineData("--kill 1 --duration 20s --seeds 1..4", 0, "See the worst run")]
    [InlineData("--stop 2 --duration 15s --seeds 1..2", 0, "Cost: ")]
    [InlineData("lose-two-servers --seed 1 --no-advice", 0, "End of the run")]
    [InlineData("q.txt --kill 2 --duration 20s --seeds 1..2 --no-advice", 0, "<i>a")]
    [InlineData("--product nomad --kill 2 --duration 20s --seeds 1..2", 0, "Cost: ")]
    [InlineData("--check-up --servers 1 --seed 1 --no-advice", 1, "The report for each row")]
    [InlineData("q.txt --check-up --product nomad --duration 15s --seed 1", 1, "This fixes ")]
    [Slow]
    public async Task The_page_has_what_the_terminal_prints(string arguments, int exit, string printed)
    {
        await _shell.WriteAsync("# <i>Title</i>;servers <i>a b&amp c;zone east <i>a b&amp;zone west c");
        await CompareAsync(arguments, exit, printed);
    }

    // The runs of the first scenario are alike, so it has one table. In the second, the worst run has a table of its own.
    [Theory]
    [InlineData("--stop follower --seeds 1..3", "The most common outcome", "the most common outcome")]
    [InlineData("--kill 1 --seeds 1..4", "The worst of 4 runs", "the worst run")]
    [Slow]
    public async Task The_timeline_shows_the_run_of_the_last_table(string arguments, string heading, string shown)
    {
        JsonNode json = await _shell.JsonAsync($"what-if {arguments} --duration 12s --no-advice --html p.html");
        JsonNode run = json[shown is "the worst run" ? "Worst" : "Usual"]!;
        string page = await _shell.ReadAsync("p.html");
        string table = page[page.IndexOf($"<h2>{heading}", StringComparison.Ordinal)..].Split("</table>")[0];
        Assert.Equal(run["Lines"]!.AsArray().Count, table.Split("<a href=\"#t=").Length - 1);
        Assert.Contains($"<h1>Timeline of {shown} (seed {run["Seed"]})</h1>", page, StringComparison.Ordinal);
        Assert.Equal(shown is "the worst run", page.Contains(" --html common.html", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_page_has_a_failed_expectation()
    {
        await _shell.WriteAsync("for 20s;at 10s kill any 2;expect leader");
        await CompareAsync("q.txt --seed 1 --no-advice", 1, "Not as expected");
    }

    [Theory]
    [InlineData("--stop leader")]
    [InlineData("--stop 2")]
    [InlineData("--check-up")]
    [Slow]
    public async Task The_page_of_a_running_cluster_has_what_the_terminal_prints(string question)
    {
        await using LocalCluster cluster = await TestBed.StartAsync();
        await using WebApplication api = await TestWeb.ServeAsync((await cluster.StabilizeAsync()).Leader);
        await CompareAsync($"--from {api.Urls.Single()} {question} --seed 1 --duration 15s --no-advice", 0, "\nAssumed\n");
    }

    private static string Squeeze(string text) => Spaces().Replace(text, " ").Trim();

    private async Task CompareAsync(string arguments, int exit, string printed)
    {
        string terminal = await _shell.RunAsync($"what-if {arguments} --html p.html", exit);
        Assert.Contains(printed, terminal, StringComparison.Ordinal);
        string page = Squeeze(WebUtility.HtmlDecode(Markup().Replace(await _shell.ReadAsync("p.html"), " ")));
        AssertEach(terminal.Split('\n').Select(Squeeze), line => Assert.Contains(line, page, StringComparison.Ordinal));
    }

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();

    [GeneratedRegex(@"<(?<name>script|style|title)\b.*?</\k<name>>|<[^>]*>", RegexOptions.Singleline)]
    private static partial Regex Markup();
}
