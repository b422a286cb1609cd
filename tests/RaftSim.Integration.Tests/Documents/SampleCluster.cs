using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Documents;

/// <summary>
/// The real cluster that samples ask: three servers, of which s1 leads. It has free ports, which it translates from and to
/// the default ports that the pages show.
/// </summary>
internal sealed partial class SampleCluster : IAsyncDisposable
{
    /// <summary>The note of a sample that needs all servers.</summary>
    public const string Healthy = "healthy";

    /// <summary>The note of a sample that needs a failed server. These samples come last, because s3 does not return.</summary>
    public const string Failed = "s3 has failed";

    private const string Command = "raftsim cluster --min-quorum 3";

    // The short intervals only save time.
    private const string Options =
        " --base-port 0 --failure-timeout 3s --autopilot-state-interval 200ms --autopilot-reconcile-interval 500ms";

    private readonly TempDirectory _directory = new();
    private readonly FakeScreen _screen = new();
    private readonly InProcess _run;
    private readonly List<(string Shown, string Real)> _addresses = [];
    private string[] _http = [];
    private bool _hasFailed;

    public SampleCluster() => _run = InProcess.StartWith(_directory.Path, _screen.Connect, (Command + Options).Split(' ')[1..]);

    /// <summary>Brings the cluster into a state, runs a command, and returns its output.</summary>
    public async Task<string> RunAsync(string state, string command)
    {
        if (_http.Length == 0)
        {
            await LearnAddressesAsync();
        }

        if (!_hasFailed)
        {
            await TestWeb.LeadWithFirstAsync($"http://{_http[0]}");

            // The screen may still show the health from an earlier term of s1.
            await Wait.UntilAsync(
                () => TestWeb.SendAsync("GET", $"http://{_http[0]}/v1/operator/autopilot/health"),
                static health => health.Text.StartsWith("""{"FailureTolerance":1,"Healthy":true""", StringComparison.Ordinal));
            await _screen.WaitForAsync(static text => Row().Count(text) == 3 && FirstLeads().IsMatch(text));
        }

        if (state is Failed && !_hasFailed)
        {
            _hasFailed = true;
            await TestWeb.RequireAsync("POST", $"http://{_http[0]}/ui/lab", """{"Action":"kill","Server":"s3"}""");
            await _screen.WaitForAsync(static text => Refusal().IsMatch(text) && Unhealthy().IsMatch(text));
        }

        // The keys are drawn last, so a screen without them is in the middle of a redraw.
        string output = command is Command
            ? await _screen.WaitForAsync(static text => text.Contains("Ctrl+C stop all", StringComparison.Ordinal))
            : await SampleShell.RunAsync(Translate(command, _addresses), _http);
        return Translate(output, [.. _addresses.Select(static pair => (pair.Real, pair.Shown))]);
    }

    public async ValueTask DisposeAsync()
    {
        await _run.DisposeAsync();
        await _screen.DisposeAsync();
        _directory.Dispose();
    }

    private static string Translate(string text, List<(string From, string To)> addresses) =>
        Address().Replace(text, found => addresses.Find(pair => pair.From == found.Value).To ?? found.Value);

    private async Task LearnAddressesAsync()
    {
        string text = await _screen.WaitForAsync(static text => Row().Count(text) == 3);
        _http = [.. Row().Matches(text).Select(static found => found.Groups["address"].Value)];
        JsonArray servers = JsonNode.Parse(
            await TestWeb.RequireAsync("GET", $"http://{_http[0]}/v1/operator/raft/configuration"))!["Servers"]!.AsArray();
        for (int i = 0; i < _http.Length; i++)
        {
            JsonNode server = servers.Single(server => (string?)server!["Node"] == $"s{i + 1}.global")!;
            _addresses.Add(($"127.0.0.1:{4646 + (10 * i)}", _http[i]));
            _addresses.Add(($"127.0.0.1:{4647 + (10 * i)}", (string)server["Address"]!));
        }
    }

    [GeneratedRegex(@"127\.0\.0\.1:\d+")]
    private static partial Regex Address();

    [GeneratedRegex(@"s\d  \w+ +(?<address>127\.0\.0\.1:\d+) +healthy")]
    private static partial Regex Row();

    [GeneratedRegex(@"s1  leader +\S+ +healthy")]
    private static partial Regex FirstLeads();

    // Matches the event that autopilot keeps s3. It is above the rows of the servers, which may name the setting earlier.
    [GeneratedRegex(@"MinQuorum.*s1  leader", RegexOptions.Singleline)]
    private static partial Regex Refusal();

    // Autopilot may refuse the removal before its next health check reports the failure. An event from before the kill does not
    // count: a new leader reports a follower as unhealthy that is slow to store its first entry.
    [GeneratedRegex("was killed.*the cluster is unhealthy.*s1  leader", RegexOptions.Singleline)]
    private static partial Regex Unhealthy();
}
