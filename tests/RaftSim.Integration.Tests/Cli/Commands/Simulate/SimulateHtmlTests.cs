using System.Text.Json;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests <c>raftsim simulate --html</c>, which writes the page of a run to a file and does not change the run.</summary>
[Deterministic]
[TestGroup(TestGroup.CpuBound)]
public sealed class SimulateHtmlTests : IDisposable
{
    private const string DataBegins = "<script id=\"run\" type=\"application/json\">";

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_seed_writes_its_page_and_is_the_same_run()
    {
        string silent = await SucceedAsync("simulate --seed 43 --duration 2s");
        Assert.Equal(silent, await SucceedAsync("simulate --seed 43 --duration 2s --html run.html"));
        JsonElement run = ReadPage("run.html");
        Assert.Equal("43", run.GetProperty("seed").GetString());
        Assert.Equal(silent.TrimEnd('\n').Split('\n')[^1], $"trace {run.GetProperty("trace").GetString()}");
        Assert.True(run.GetProperty("messages").GetProperty("t").GetArrayLength() > 0);
    }

    [Theory]
    [InlineData("expect leader", 0)]
    [InlineData("expect voters 5", 1)]
    public async Task A_scenario_writes_its_page(string expectation, int exit)
    {
        await File.WriteAllTextAsync(
            Path.Combine(_directory.Path, "cut.scenario"), $"seed 7\nfor 5s\nat 2s isolate leader\nat 4s {expectation}\n");
        (string text, _) = await InProcess.EndAsync(
            exit, _directory.Path, null, "simulate", "--scenario", "cut.scenario", "--html", "run.html", "--trace", "run.txt");
        JsonElement run = ReadPage("run.html");
        Assert.Contains(
            "scenario: at 2s isolate leader", run.GetProperty("texts").EnumerateArray().Select(one => one.GetString()));
        Assert.EndsWith("simulate --scenario cut.scenario", run.GetProperty("replay").GetString(), StringComparison.Ordinal);
        Assert.Equal(exit == 0, run.GetProperty("violation").ValueKind == JsonValueKind.Null);
        Assert.EndsWith($"trace {run.GetProperty("trace").GetString()}\n", text, StringComparison.Ordinal);
    }

    [Fact]
    [Extended]
    [Slow]
    public void A_shrunk_failure_is_written_as_a_page()
    {
        string text =
            FailingRange.Run(FailingRange.Request with { ShrinkDirectory = "left", HtmlFile = "whole.html" }, _directory.Path);
        JsonElement left = ReadPage(Path.Combine("left", "seed-7.html"));
        Assert.Equal("never-struck", left.GetProperty("violation").GetProperty("checker").GetString());
        JsonElement whole = ReadPage("whole.html");
        Assert.Equal("7", whole.GetProperty("seed").GetString());
        Assert.EndsWith($"trace {whole.GetProperty("trace").GetString()}\n", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--seed 1 --html no/such/folder/p.html", "error: --html no/such/folder/p.html: ")]
    [InlineData("--seeds 1..2 --shrink left --html no/such/folder/p.html", "error: --html no/such/folder/p.html: ")]
    [InlineData(
        "--seeds 1..2 --html p.html",
        "error: --html p.html: requires --seed or --scenario, or --seeds with --shrink for the failing seed")]
    public async Task A_page_that_cannot_be_written_is_reported_in_one_line(string options, string line)
    {
        string told = await InProcess.FailAsync(_directory.Path, null, $"simulate {options}".Split(' '));
        Assert.StartsWith(line, told, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_range_in_which_nothing_fails_writes_no_page()
    {
        await SucceedAsync("simulate --seeds 43..43 --duration 1s --shrink left --html run.html");
        Assert.False(File.Exists(Path.Combine(_directory.Path, "run.html")));
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "run.html"), "old");
        await SucceedAsync("simulate --seeds 43..43 --duration 1s --shrink left --html run.html");
        Assert.Equal("old", await File.ReadAllTextAsync(Path.Combine(_directory.Path, "run.html")));
    }

    private JsonElement ReadPage(string file)
    {
        string page = File.ReadAllText(Path.Combine(_directory.Path, file));
        int start = page.IndexOf(DataBegins, StringComparison.Ordinal) + DataBegins.Length;
        return JsonElement.Parse(page[start..page.IndexOf("</script>", start, StringComparison.Ordinal)]);
    }

    private async Task<string> SucceedAsync(string command) =>
        (await InProcess.EndAsync(0, _directory.Path, null, command.Split(' '))).Out;
}
