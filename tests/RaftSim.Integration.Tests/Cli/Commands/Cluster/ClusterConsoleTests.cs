using System.Text.RegularExpressions;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary><c>raftsim cluster</c> in a terminal: servers fail and heal by single keys.</summary>
public sealed partial class ClusterConsoleTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Keys_act_on_the_selected_server()
    {
        await using FakeScreen screen = new();
        await using InProcess run = InProcess.StartWith(
            _directory.Path, screen.Connect, ["cluster", "--ephemeral", .. ClusterCommandTests.Timings]);
        string first = await screen.WaitForAsync(text => Healthy().Count(text) == 3);
        Assert.Matches("^Web UI: http://127\\.0\\.0\\.1:[0-9]+/ui/\n", first);
        string server = FollowerOf(first);

        screen.Press(server[1..]);
        await ShowsAsync("voter", "k kill  p pause  c cut off  l lead");
        screen.Press("k");
        await ShowsAsync("stopped", "s start");
        screen.Press("k");
        await screen.WaitForAsync(text => text.Contains(
            $"\nThe key k has no effect now: {server} is stopped.\n{server}: s start  |", StringComparison.Ordinal));
        screen.Press("s");
        await ShowsAsync("voter", "k kill  p pause  c cut off  l lead");
        screen.Press("P");
        await ShowsAsync("paused", "k kill  p resume");
        screen.Press("p");
        await ShowsAsync("voter", "k kill  p pause  c cut off  l lead");
        screen.Press("c");
        await ShowsAsync("cut off", "k kill  c reconnect");
        screen.Press("c");
        await ShowsAsync("voter", "k kill  p pause  c cut off  l lead");
        screen.Press("l");
        await ShowsAsync("leader", "k kill  p pause  c cut off");

        Assert.Equal(0, await run.InterruptAsync());
        string[] end = screen.Text.Split('\n');
        Assert.Equal("", end[^1]);
        Assert.DoesNotContain(end, line => line.Contains("| 1-3 select", StringComparison.Ordinal) || Status().IsMatch(line));
        foreach (string done in new[]
        {
            "was killed", "was restarted", "was paused", "was resumed", "was cut off from the others", "was reconnected",
            "was asked to become the leader",
        })
        {
            Assert.Single(end, line => line.EndsWith($"  {server}  {done}", StringComparison.Ordinal));
        }

        Task ShowsAsync(string state, string keys) => screen.WaitForAsync(text =>
            Regex.IsMatch(text, $"\n> {server}  {state} ")
            && text.EndsWith($"\n{server}: {keys}  | 1-3 select  a add  Ctrl+C stop all", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_key_adds_servers_up_to_nine()
    {
        await using FakeScreen screen = new();
        await using InProcess run = InProcess.StartWith(
            _directory.Path, screen.Connect, ["cluster", "--ephemeral", "--servers", "8", .. ClusterCommandTests.Timings]);
        await screen.WaitForAsync(text => text.Contains("  s8  ", StringComparison.Ordinal)
            && text.EndsWith("| 1-8 select  a add  Ctrl+C stop all", StringComparison.Ordinal));

        screen.Press("9");
        await screen.WaitForAsync(text => text.Contains("\nThere is no server 9.\n", StringComparison.Ordinal));
        screen.Press("a");
        await screen.WaitForAsync(text => text.EndsWith("| 1-9 select  Ctrl+C stop all", StringComparison.Ordinal)
            && text.Contains("  s9  was added: http://127.0.0.1:", StringComparison.Ordinal));
        screen.Press("\0\t ä9");
        await screen.WaitForAsync(text => text.Contains("\n> s9  ", StringComparison.Ordinal));
        Assert.Equal(0, await run.InterruptAsync());
    }

    private static string FollowerOf(string screen) => Voter().Match(screen).Groups[1].Value;

    [GeneratedRegex("\n[> ] s[1-3]  (leader|voter) .*  healthy")]
    private static partial Regex Healthy();

    [GeneratedRegex("\n[> ] (s[1-3])  voter ")]
    private static partial Regex Voter();

    [GeneratedRegex("^[> ] s[1-3]  ")]
    private static partial Regex Status();
}
