using System.Net;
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
    [InlineData("q.txt --check-up --product nomad --duration 15s --seed 1", 1, "Advice: ")]
    public async Task The_page_has_what_the_terminal_prints(string arguments, int exit, string printed)
    {
        await _shell.WriteAsync("# <i>Title</i>;servers <i>a b&amp c;zone east <i>a b&amp;zone west c");
        await CompareAsync(arguments, exit, printed);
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
