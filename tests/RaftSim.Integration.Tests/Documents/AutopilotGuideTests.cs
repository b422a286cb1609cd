using System.Reflection;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>Does what the autopilot guide says: sends its requests to a cluster on free ports, and runs its tests.</summary>
[TestGroup(TestGroup.Bursty)]
public sealed partial class AutopilotGuideTests : IDisposable
{
    private const string Page = "docs/guides/AUTOPILOT_GUIDE.md";
    private const string Run = "dotnet run --project src/RaftSim.Cli -- ";

    private static readonly IReadOnlyList<string> _commands = PageCode.Texts(Page, "");
    private static readonly IReadOnlyList<string> _responses = PageCode.Texts(Page, "json");

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task The_requests_get_the_shown_responses()
    {
        Assert.Equal((5, 4), (_commands.Count, _responses.Count));
        (string read, string requireThree, string health, string allowTwo) =
            (_commands[1], _commands[2], _commands[3], _commands[4]);
        await using FakeScreen screen = new();
        await using InProcess cluster =
            InProcess.StartWith(_directory.Path, screen.Connect, [.. _commands[0][Run.Length..].Split(' '), "--base-port", "0"]);
        string text = await screen.WaitForAsync(static text => Healthy().Count(text) == 3);
        string address = Healthy().Matches(text)[1].Groups["address"].Value;
        Assert.Contains("Engine: dotnext\n", text, StringComparison.Ordinal);

        await ExpectAsync(read, _responses[0]);
        requireThree = await WithIndexAsync(requireThree);
        Assert.Equal("true", await SendAsync(requireThree));
        Assert.Equal("false", await SendAsync(requireThree));
        await ExpectAsync(health, _responses[1]);

        screen.Press("k");
        await ExpectEventAsync("removing it would leave 2 voters, fewer than MinQuorum 3");
        await ExpectAsync(health, _responses[2]);
        Assert.Equal("true", await SendAsync(await WithIndexAsync(allowTwo)));
        await ExpectEventAsync("removed failed server s1");
        await ExpectAsync(health, _responses[3]);

        screen.Press("s");
        await ExpectAsync(health, _responses[1]);

        Task<string> SendAsync(string command) =>
            SampleShell.RunAsync(command.Replace("127.0.0.1:4656", address, StringComparison.Ordinal), [address]);

        async Task<string> WithIndexAsync(string command) =>
            command.Replace("INDEX", $"{JsonNode.Parse(await SendAsync(read))!["ModifyIndex"]}", StringComparison.Ordinal);

        Task ExpectAsync(string command, string shown) =>
            Wait.UntilAsync(() => SendAsync(command), response => HasFields(response, shown));

        Task ExpectEventAsync(string words)
        {
            Assert.Contains($"`{words}`", PageBlock.Read(Page), StringComparison.Ordinal);
            return screen.WaitForAsync(text => Spaces().Replace(text, " ").Contains(words, StringComparison.Ordinal));
        }
    }

    [Fact]
    [Slow]
    public Task The_test_on_DotNext_passes() => (Task)RunTest(new(Page), "AutopilotTests", "A_dead_server_is_pruned")!;

    [Fact]
    public void The_simulated_test_passes() => RunSimulatedTest(new(Page));

    [Fact]
    [Slow]
    public void The_simulated_test_fails_with_the_seed_and_the_reason_if_MinQuorum_stays()
    {
        PageCode wrong = new(Page, static code => code.Replace("MinQuorum = 2", "MinQuorum = 3", StringComparison.Ordinal));

        string failure = Assert.Throws<TargetInvocationException>(() => RunSimulatedTest(wrong)).InnerException!.Message;

        Assert.Contains("seed 1", failure, StringComparison.Ordinal);
        Assert.Contains("fewer than MinQuorum 3", failure, StringComparison.Ordinal);
    }

    private static void RunSimulatedTest(PageCode code) =>
        RunTest(code, "SimulatedAutopilotTests", "A_dead_server_is_pruned_once_MinQuorum_allows_it");

    private static object? RunTest(PageCode code, string type, string method)
    {
        Type tests = code.Load(type);
        return tests.GetMethod(method)!.Invoke(Activator.CreateInstance(tests), null);
    }

    // During an election, the response is an error in plain text.
    private static bool HasFields(string response, string shown) =>
        response.StartsWith('{')
        && JsonNode.Parse(shown)!.AsObject().All(field => JsonNode.DeepEquals(field.Value, JsonNode.Parse(response)![field.Key]));

    [GeneratedRegex(@"s\d  \w+ +(?<address>127\.0\.0\.1:\d+) +healthy")]
    private static partial Regex Healthy();

    // The screen wraps a long event.
    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();
}
