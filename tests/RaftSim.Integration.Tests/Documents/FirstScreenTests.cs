using System.Net;
using System.Text.RegularExpressions;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Tidy;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>
/// Does what the README's first screen says, with the program that is built already, on free ports and with short simulations.
/// tests/FirstScreen/run also builds and installs it.
/// </summary>
public sealed partial class FirstScreenTests : IDisposable
{
    private const string Run = "dotnet run --project src/RaftSim.Cli -- ";

    private static readonly string _screen = Golden.Read("../../README.md").Split("\n## ")[1];

    private static readonly string[] _commands = [.. Command().Matches(_screen).Select(static found => found.Value)];

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    // Goal: the first command starts a cluster, and the second runs the tests. A value outlives the leader, and the
    // other commands work without that server.
    [Fact]
    public async Task The_commands_work_in_their_order()
    {
        Assert.StartsWith(Run, _commands[0], StringComparison.Ordinal);
        Assert.Equal("dotnet test RaftSim.sln", _commands[1]);
        await using FakeScreen screen = new();
        await using InProcess cluster = InProcess.StartWith(
            _folder.Path, screen.Connect, [.. _commands[0][Run.Length..].Split(' '), "--base-port", "0"]);
        string text = await screen.WaitForAsync(static text => Healthy().Count(text) == 3);
        string[] addresses = [.. Healthy().Matches(text).Select(static found => found.Groups["address"].Value)];

        string[] asking = [.. _commands.Where(static command => !command.StartsWith("dotnet ", StringComparison.Ordinal))];
        Assert.StartsWith("raftsim var put ", asking[0], StringComparison.Ordinal);
        Assert.StartsWith("raftsim var get ", asking[1], StringComparison.Ordinal);
        await RunAsync(asking[0], addresses);

        screen.Press("l");
        await screen.WaitForAsync(static text => text.Contains("s1  leader", StringComparison.Ordinal));
        screen.Press("k");
        await screen.WaitForAsync(
            static text => text.Contains("s1  stopped", StringComparison.Ordinal) && Leader().IsMatch(text));

        foreach (string command in asking[1..])
        {
            await RunAsync(command, addresses);
        }

        Assert.EndsWith(
            "(s1 is not running); to ask another server, use -address",
            await InProcess.FailAsync(_folder.Path, null, "server", "members", "-address", $"http://{addresses[0]}"),
            StringComparison.Ordinal);
    }

    private async Task RunAsync(string command, string[] addresses)
    {
        string[] words = Address()
            .Replace(command, found => addresses[found.Groups["tens"].Value[0] - '4']).Split(' ');
        if (words[0] is "raftsim")
        {
            Dictionary<string, string> usual = new(StringComparer.Ordinal) { ["NOMAD_ADDR"] = $"http://{addresses[0]}" };
            string[] shorter = words[1] switch { "what-if" => ["--seeds", "1..2"], "simulate" => ["--duration", "3s"], _ => [] };
            await InProcess.EndAsync(
                0, _folder.Path, terminal => terminal with { Environment = usual }, [.. words[1..], .. shorter]);
            return;
        }

        // Health has the status 429 until autopilot has removed the dead server.
        using HttpClient client = new();
        using HttpResponseMessage reply = await client.GetAsync(words[^1]).WaitAsync(Quick.SafetyNet);
        Assert.True(reply.StatusCode is HttpStatusCode.OK or HttpStatusCode.TooManyRequests, $"{command}: {reply.StatusCode}");
    }

    // Matches a line of a block, a command in a table, and an address to open.
    [GeneratedRegex(
        @"^dotnet .*|(?<=`)(raftsim|curl) [^`]+|(?<= at )http://\S+", RegexOptions.Multiline | RegexOptions.ExplicitCapture)]
    private static partial Regex Command();

    [GeneratedRegex(@"127\.0\.0\.1:46(?<tens>[456])6")]
    private static partial Regex Address();

    [GeneratedRegex(@"s\d  \w+ +(?<address>127\.0\.0\.1:\d+) +healthy")]
    private static partial Regex Healthy();

    [GeneratedRegex(@"s[23]  leader +\S+ +healthy")]
    private static partial Regex Leader();
}
