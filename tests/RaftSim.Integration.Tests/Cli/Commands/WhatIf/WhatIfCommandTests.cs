using System.Text;
using System.Text.Json;
using RaftSim.Cli.Commands.WhatIf;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests <c>raftsim what-if</c>, which simulates a scenario and prints a report.</summary>
[Deterministic]
[TestGroup(TestGroup.CpuBound)]
public sealed class WhatIfCommandTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    /// <summary>Every example.</summary>
    public static TheoryData<string> Examples => new(WhatIfExamples.Names);

    public void Dispose() => _directory.Dispose();

    [Theory]
    [MemberData(nameof(Examples))]
    [Extended]
    [Slow]
    public async Task An_example_meets_its_expectations(string name)
    {
        string text = await SucceedAsync($"what-if {name} --seeds 1..4");
        Assert.Contains("\nThe most common outcome, in ", text, StringComparison.Ordinal);
        Assert.Contains(" End of the run: ", text, StringComparison.Ordinal);
        Assert.Contains($" what-if {name} --seed ", text, StringComparison.Ordinal);
        Assert.Contains($"\n{name} ", "\n" + await SucceedAsync("what-if --list"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_scenario_given_by_options_is_run_and_can_be_repeated()
    {
        string text = await SucceedAsync("what-if --servers 5 --stop 2 --cleanup-dead-servers false --seeds 1..6");
        Assert.StartsWith("servers 5; autopilot CleanupDeadServers=false; at 10s stop any 2\n", text, StringComparison.Ordinal);
        Assert.Contains(" are reported as failed. One more failure would stop the cluster.\n", text, StringComparison.Ordinal);
        Assert.DoesNotContain("Autopilot removes", text, StringComparison.Ordinal);

        string replay = text.Split("\nSee the worst run: ")[1].Split('\n')[0];
        replay = replay[replay.IndexOf("what-if", StringComparison.Ordinal)..];
        string again = await SucceedAsync(replay);
        string seed = replay.Split("--seed ")[1].Split(' ')[0];
        Assert.Contains($"\nSeed {seed}\n", again, StringComparison.Ordinal);
        Assert.Contains("<script id=\"run\"", await File.ReadAllTextAsync(Path.Combine(_directory.Path, "worst.html")),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Options_change_the_scenario_of_a_file()
    {
        string text = await SucceedAsync("what-if lose-two-servers --servers 7 --min-quorum 7 --seed 1");
        Assert.Contains("fewer than MinQuorum 7.", text, StringComparison.Ordinal);
        Assert.Contains(" 7 voters: ", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_report_is_available_as_JSON()
    {
        using JsonDocument result = JsonDocument.Parse(await SucceedAsync("what-if --stop leader --seeds 7..9 --json"));
        Assert.Equal(3, result.RootElement.GetProperty("Runs").GetInt32());
        JsonElement line = result.RootElement.GetProperty("Worst").GetProperty("Lines")[0];
        Assert.Equal("10s", line.GetProperty("At").GetString());
        Assert.Equal(JsonValueKind.Number, line.GetProperty("FailureTolerance").ValueKind);
        Assert.Equal(3, result.RootElement.GetProperty("SurvivedRuns").GetInt32());
        JsonElement end = result.RootElement.GetProperty("Usual").GetProperty("Lines").EnumerateArray().Last();
        Assert.Equal("1m0s", end.GetProperty("Range").GetProperty("Max").GetString());
    }

    // The model of Nomad has no timeline, so its page is the report.
    [Fact]
    public async Task The_page_for_Nomad_is_a_report()
    {
        string text = await SucceedAsync("what-if --product nomad --kill 2 --duration 20s --seeds 1..2 --html p.html");
        Assert.Contains("\nProduct: Nomad\n", text, StringComparison.Ordinal);
        Assert.Matches(
            "(?s)The cluster is lost.* are killed.*Run 2 more servers",
            await File.ReadAllTextAsync(Path.Combine(_directory.Path, "p.html")));
    }

    [Fact]
    public async Task No_part_of_a_report_is_hidden()
    {
        string usual = (await SucceedAsync("what-if --rolling reboot --product nomad --seeds 1..2")).Split("\nThe worst of")[0];
        AssertEach((string[])["s0", "s1", "s2"], name => Assert.Matches($"(?s){name} stops.*{name} starts", usual));
    }

    [Fact]
    [Extended]
    public async Task An_expectation_that_is_not_met_is_an_error()
    {
        await WriteAsync("q.txt", "at 10s stop any 2\nexpect healthy\n");
        (string text, string error) = await InProcess.EndAsync(1, _directory.Path, null, "what-if", "q.txt", "--seeds", "1..2");
        Assert.Contains(
            "Not as expected in 2 of 2 runs: expect healthy: but there is no leader.\n", text, StringComparison.Ordinal);
        Assert.Equal("error: 2 of 2 runs did not go as expected\n", error);
    }

    [Fact]
    public async Task A_saved_scenario_is_the_same_scenario()
    {
        string text = await SucceedAsync("what-if --stop s1 --min-quorum 3 --duration 30s --seed 8 --save q.txt");
        string again = await SucceedAsync("what-if q.txt --seed 8");
        Assert.Equal(text, again);
        Assert.Contains("\ntrace ", await SucceedAsync("simulate --scenario q.txt"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("utf-8", "at 10s  stop s1")]
    [InlineData("utf-16", "at 10s  stop s1")]
    [InlineData("utf-16BE", "AT 10S  STOP S1")]
    [InlineData("utf-32", "At\u00A010s\tStop s1")]
    public async Task A_file_is_read_however_it_was_saved(string encoding, string line)
    {
        string expected = await SucceedAsync("what-if --stop s1 --seed 3 --duration 20s");
        await File.WriteAllTextAsync(
            Path.Combine(_directory.Path, "q.txt"), $"servers 3\r\n{line}\r\nfor 20s\r\n", Encoding.GetEncoding(encoding));
        string text = await SucceedAsync("what-if q.txt --seed 3");
        Assert.Equal(expected.Split('\n')[1..], text.Split('\n')[1..]);
    }

    [Theory]
    [InlineData("lose-zone", "\"lose-zone\": no such file or example; did you mean \"lose-a-zone\"?")]
    [InlineData("nothing", "\"nothing\": no such file or example; --list shows the examples")]
    [InlineData("bad.txt", "bad.txt: line 2, column 8: \"sotp\": did you mean \"stop\"?")]
    [InlineData("old.txt", "old.txt: line 1, column 1: s?e?e?d? ?1?: has a control character: remove it, or save the file as")]
    [InlineData("latin.txt", "what-if latin.txt: must be text in UTF-8")]
    [InlineData("empty.txt", "empty.txt: contains no events: add a line such as 'at 10s stop any 1'")]
    [InlineData("--stop s9", "--stop s9: there is no s9: servers are s0 to s2")]
    [InlineData("--stop laeder", "--stop laeder: did you mean \"leader\"?")]
    [InlineData("--servers 0", "--servers 0: must be a whole number from 1 to 1000")]
    [InlineData("--min-quorum x", "--min-quorum x: 'MinQuorum=x': must be a whole number, 0 or more")]
    [InlineData("--restart-after soon", "--restart-after soon: must be a time above 0, such as 30s")]
    [InlineData("--duration 5s", "--stop 1: must not be after the end, which is at 5s")]
    [InlineData("--seed 1 --seeds 1..2", "--seed 1: cannot be used with --seeds 1..2")]
    [InlineData("--seeds 2..1", "--seeds 2..1: must be A..B, two whole numbers, the smaller one first, and at most 100000 seeds")]
    [InlineData("--product consul", "--product consul: must be one of raftsim, nomad, nomad-enterprise")]
    [InlineData("--timing raft_multiplier=5", "--timing raft_multiplier=5: 'raft_multiplier=5' is not a timing setting")]
    [InlineData("--delay s1=far", "--delay s1=far: 'far' must be a time from 0ms to ")]
    [InlineData("--kill s1#2", "--kill s1#2: must be one line, without #")]
    [InlineData("--more-servers 0", "--more-servers 0: must be a whole number from 1 to 997")]
    [InlineData("--rolling stones", "--rolling stones: must be reboot or replace")]
    [InlineData("--spacing 0s", "--spacing 0s: must be a time above 0, such as 30s")]
    [InlineData("--rolling reboot --server-stabilization-time 2000000h", "--rolling reboot: for ")]
    [InlineData("--servers 400 --stop 400 --one-at-a-time --spacing 8760h", "--spacing 8760h: for ")]
    [InlineData("--one-at-a-time", "--one-at-a-time: needs the time between two servers, such as --spacing 1m")]
    [InlineData("--check-up --kill 1", "--check-up: runs its own scenarios, so it cannot be used with --kill")]
    [InlineData("lose-a-zone --check-up", "--check-up: lose-a-zone must describe only a cluster")]
    [InlineData("--html no/such/folder/p.html", "--html no/such/folder/p.html: ")]
    [InlineData("--from 127.0.0.1", "--from \"127.0.0.1\": must be a URL such as http://127.0.0.1:4646")]
    public async Task Invalid_input_is_reported_in_one_line(string arguments, string line)
    {
        await WriteAsync("empty.txt", "# What if?\n");
        await WriteAsync("bad.txt", "\nat 10s sotp s1\n");
        await File.WriteAllBytesAsync(Path.Combine(_directory.Path, "old.txt"), Encoding.Unicode.GetBytes("seed 1\n"));
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "latin.txt"), "name é s1\n", Encoding.Latin1);
        string told = await InProcess.FailAsync(_directory.Path, null, $"what-if {arguments}".Split(' '));
        Assert.StartsWith("error: " + line, told, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_interruption_ends_the_runs()
    {
        await using InProcess run = InProcess.Start(_directory.Path, "what-if", "--seeds", "1..100000", "--duration", "8760h");
        Assert.Equal(1, await run.InterruptAsync());
        Assert.Contains("error: interrupted after 0 of 100000 runs\n", run.Error.Text, StringComparison.Ordinal);
    }

    private Task WriteAsync(string file, string text) => File.WriteAllTextAsync(Path.Combine(_directory.Path, file), text);

    private async Task<string> SucceedAsync(string command) =>
        (await InProcess.EndAsync(0, _directory.Path, null, command.Split(' '))).Out;
}
