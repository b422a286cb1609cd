using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>
/// Does what the README's first screen says, with the program that is built already, on free ports and with short simulations.
/// tests/e2e/FirstScreen/run also builds and installs it.
/// </summary>
[TestGroup(TestGroup.Bursty)]
public sealed partial class FirstScreenTests : IDisposable
{
    private const string Run = "dotnet run --project src/RaftSim.Cli -- ";

    private static readonly string _screen = string.Concat(Golden.Read("README.md").Split("\n## ")
        .Where(static section => section.Split('\n')[0] is "Start" or "The command line"));

    private static readonly string[] _commands = [.. Command().Matches(_screen).Select(static found => found.Value)];

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task The_commands_work_in_their_order(string engine)
    {
        Assert.Equal(Run + "cluster --engine dotnext", _commands[0]);
        string[] start = engine == Engines.DotNext ? _commands[0][Run.Length..].Split(' ') : ["cluster"];
        Assert.Equal("dotnet test RaftSim.sln", _commands.Where(static line => line is ['d', ..]).ElementAt(1));
        await using FakeScreen screen = new();
        await using InProcess cluster = InProcess.StartWith(_directory.Path, screen.Connect, [.. start, "--base-port", "0"]);
        string text = await screen.WaitForAsync(static text => Healthy().Count(text) == 3);
        Assert.Contains($"Engine: {engine}\n", text, StringComparison.Ordinal);
        string[] addresses = [.. Healthy().Matches(text).Select(static found => found.Groups["address"].Value)];

        // The README shows an excerpt of a file, and SampleOutputTests compares the two.
        PageBlock sample = Assert.Single(PageBlock.Of("README.md"), static block => block.Language is "text");
        string[] shown = Masked(sample.Text);
        await screen.WaitForAsync(text => !shown.Except(Masked(text), StringComparer.Ordinal).Any());

        string[] curls = [.. _commands.Where(static line => line.StartsWith("curl ", StringComparison.Ordinal))
            .Select(line => WithAddresses(line, addresses))];

        Assert.StartsWith(
            """{"FailureTolerance":1,"Healthy":true""",
            await SampleShell.RunAsync(curls[0], addresses),
            StringComparison.Ordinal);
        Assert.Contains("\"MinQuorum\":0", await SampleShell.RunAsync(curls[1], addresses), StringComparison.Ordinal);
        Assert.Equal("true", await SampleShell.RunAsync(curls[2], addresses));
        JsonNode changed = JsonNode.Parse(await SampleShell.RunAsync(curls[1], addresses))!;
        Assert.Equal((2, 250), ((int)changed["MinQuorum"]!, (int)changed["MaxTrailingLogs"]!));
        string checkAndSet = curls[2].Replace(" -d ", $"?cas={changed["ModifyIndex"]} -d ", StringComparison.Ordinal);
        Assert.Equal("true", await SampleShell.RunAsync(checkAndSet, addresses));
        Assert.Equal("false", await SampleShell.RunAsync(checkAndSet, addresses));
        screen.Press("k");
        await screen.WaitForAsync(
            static text => text.Contains("s1  stopped", StringComparison.Ordinal) && Tolerance().IsMatch(text));
        Assert.StartsWith(
            """{"FailureTolerance":0,""", await SampleShell.RunAsync(curls[0], addresses), StringComparison.Ordinal);

        Assert.Contains("<html", await TestWeb.RequireAsync("GET", WithAddresses(Page().Match(_screen).Value, addresses)));
        foreach (string command in NonEmpty(_commands.Where(static line => line.Split(' ') is ["raftsim", ..])))
        {
            await RunAsync(command, addresses);
        }

        Assert.EndsWith(
            "(s1 is not running); to ask another server, use -address",
            await InProcess.FailAsync(_directory.Path, null, "server", "members", "-address", $"http://{addresses[0]}"),
            StringComparison.Ordinal);
    }

    private static string[] Masked(string screen) => Varying().Replace(screen, "").Split('\n');

    private static string WithAddresses(string text, string[] addresses) =>
        Address().Replace(text, found => addresses[found.Groups["tens"].Value[0] - '4']);

    private async Task RunAsync(string command, string[] addresses)
    {
        string[] words = WithAddresses(command, addresses).Split(' ');
        Dictionary<string, string> usual = new(StringComparer.Ordinal) { ["NOMAD_ADDR"] = $"http://{addresses[0]}" };
        string[] shorter = words[1] switch { "what-if" => ["--seeds", "1..2"], "simulate" => ["--duration", "3s"], _ => [] };
        await InProcess.EndAsync(
            0, _directory.Path, terminal => terminal with { Environment = usual }, [.. words[1..], .. shorter]);
    }

    // Matches a line of a block, and a command in a table.
    [GeneratedRegex(@"^(dotnet|curl) .*|(?<=`)raftsim [^`]+", RegexOptions.Multiline | RegexOptions.ExplicitCapture)]
    private static partial Regex Command();

    [GeneratedRegex(@"(?<=\sat\s)http://\S+")]
    private static partial Regex Page();

    [GeneratedRegex(@"127\.0\.0\.1:46(?<tens>[456])6")]
    private static partial Regex Address();

    [GeneratedRegex(@"s\d  \w+ +(?<address>127\.0\.0\.1:\d+) +healthy")]
    private static partial Regex Healthy();

    // Matches what differs between runs: the time and the server of an event, the role and the address of a server, and the key
    // that only a follower offers.
    [GeneratedRegex(@"\d\d:\d\d:[\d.]+  s\d|(leader|voter) +127\.0\.0\.1:\d+ +|  l lead", RegexOptions.ExplicitCapture)]
    private static partial Regex Varying();

    // Matches the verdict of a leader after the death of s1.
    [GeneratedRegex(@"was killed[\s\S]*failure\s+tolerance\s+0[\s\S]*s[23]  leader +\S+ +healthy")]
    private static partial Regex Tolerance();
}
