using System.Diagnostics;
using System.Text.Json.Nodes;
using RaftSim.Cli;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>
/// Tests the decisions of <c>raftsim operator rolling-restart</c>. tests/e2e/RollingRestart uses real processes.
/// </summary>
public sealed class RollingRestartTests : IAsyncLifetime, IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly CancellationTokenSource _interruption = new();
    private readonly Dictionary<string, string> _environment = new(StringComparer.Ordinal);
    private readonly RestartingCluster _cluster;

    public RollingRestartTests() => _cluster = new(_directory.Path);

    private string Steps => string.Join(' ', _cluster.Steps);

    public Task InitializeAsync() => _cluster.StartAsync(3);

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    public void Dispose()
    {
        _interruption.Dispose();
        _directory.Dispose();
    }

    [Fact]
    public async Task The_leader_is_restarted_last()
    {
        Assert.Equal("""
            s2: running echo s2 >> restarts
            s2: back after 3s with version 0.2.0, CodeVersion unknown: healthy, caught up, voting
            s3: running echo s3 >> restarts
            s3: back after 3s with version 0.2.0, CodeVersion unknown: healthy, caught up, voting
            s1: transferring leadership to s2
            s1: running echo s1 >> restarts
            s1: back after 3s with version 0.2.0, CodeVersion unknown: healthy, caught up, voting
            3 servers were restarted.

            """, await RunAsync(0, ""));
        Assert.Equal("s2 s3 to:s2 s1", Steps);
    }

    [Theory]
    [InlineData(false, true, "it has no StartTime")]
    [InlineData(true, false, "has no safe-to-stop check")]
    public async Task A_server_that_lacks_a_check_is_not_restarted(bool hasStartTime, bool hasStopCheck, string reason)
    {
        _cluster.Servers[0].HasStartTime = hasStartTime;
        _cluster.Servers[0].HasStopCheck = hasStopCheck;

        string line = await RunAsync(1, "");

        Assert.Contains(reason, line, StringComparison.Ordinal);
        Assert.Empty(Steps);
    }

    [Theory]
    [InlineData("")]
    [InlineData("-allow-outage")]
    public async Task A_server_that_is_not_safe_to_stop_is_not_restarted(string arguments)
    {
        _cluster.Needed = "s3";
        Assert.Contains("s3 is not safe to stop: a reason", await RunAsync(1, arguments), StringComparison.Ordinal);
        Assert.Equal("s2", Steps);
    }

    [Fact]
    public async Task The_order_follows_the_leader()
    {
        _cluster.Restarted = server => _cluster.Leader = server.Name is "s2" ? "s3" : _cluster.Leader;
        await RunAsync(0, "");
        Assert.Equal("s2 s1 to:s1 s3", Steps);
    }

    [Fact]
    public async Task Only_the_chosen_servers_are_restarted()
    {
        RestartingServer[] all = _cluster.Servers;
        await RunAsync(0, $"id-s3=127.0.0.1:{all[2].Port} {all[1].Address} s1.eu.west -skip s1");
        Assert.Equal("s3 s2", Steps);
    }

    [Fact]
    public async Task A_dry_run_changes_nothing()
    {
        string[] lines = (await RunAsync(0, "-dry-run")).Split('\n');

        int port = _cluster.Servers[1].Port;
        Assert.Equal($"s2: would run echo s2 >> restarts, and wait until it is back at http://127.0.0.1:{port}", lines[0]);
        Assert.Equal("s1: would transfer leadership to s2", lines[2]);
        Assert.False(File.Exists(Path.Combine(_directory.Path, "restarts")));
    }

    [Theory]
    [InlineData("-token hush", "")]
    [InlineData("-token hush -dry-run", "")]
    [InlineData("-token hush -skip s2,s3", "")]
    [InlineData("-token hush s1=FIRST s2 s3", "")]
    [InlineData("", "NOMAD_TOKEN")]
    [InlineData("", "NOMAD_HTTP_AUTH")]
    [InlineData("-token hush -insecure -tls-upgrade s1=FIRST s2 s3", "")]
    [InlineData("-insecure -tls-upgrade s1=FIRST s2 s3", "NOMAD_HTTP_AUTH")]
    public async Task No_credential_goes_to_an_inferred_address_without_TLS(string arguments, string variable)
    {
        _environment[variable] = "hush";

        string line = await RunAsync(1, arguments);

        Assert.StartsWith("error: nothing was restarted: the HTTP address of s2 is only", line, StringComparison.Ordinal);
        Assert.Contains("the servers as s1=HTTP_ADDRESS s2=HTTP_ADDRESS s3=HTTP_ADDRESS,", line, StringComparison.Ordinal);
        Assert.Equal(["s1"], _cluster.Requests.Select(static request => request.Server).Distinct());
        Assert.Empty(Steps);
    }

    // Following the advice must not restart more servers than the user has chosen.
    [Fact]
    public async Task The_advice_lists_only_the_chosen_servers() =>
        Assert.Contains("the servers as s3=HTTP_ADDRESS,", await RunAsync(1, "-token hush id-s3"), StringComparison.Ordinal);

    [Theory]
    [InlineData("s1=FIRST s2=SECOND s3=THIRD")]
    [InlineData("-insecure s1=http://FIRST s2=http://SECOND s3=http://THIRD")]
    [InlineData("-insecure -tls-upgrade s1=FIRST s2=SECOND s3=THIRD")]
    [InlineData("-address FIRST,SECOND,THIRD")]
    public async Task A_token_goes_to_the_addresses_that_the_user_gave(string arguments)
    {
        await RunAsync(0, $"-token hush {arguments}");
        Assert.Equal("s2 s3 to:s2 s1", Steps);
        Assert.Contains(("s3", "/v1/agent/self", "hush"), _cluster.Requests);
    }

    [Fact]
    public async Task A_login_in_an_address_goes_only_there()
    {
        await RunAsync(0, "-address http://ann:hush@FIRST");
        Assert.Equal(
            ["s1"], _cluster.Requests.Where(static sent => sent.Credentials is not "").Select(sent => sent.Server).Distinct());
    }

    [Fact]
    public async Task With_TLS_an_inferred_address_is_first_asked_without_the_token()
    {
        await _cluster.DisposeAsync();
        await _cluster.StartAsync(3, usesTls: true);

        await RunAsync(0, "-address https://FIRST -insecure -token hush");

        Assert.Equal(("s2", "/v1/status/peers", ""), _cluster.Requests.First(static request => request.Server is "s2"));
        Assert.Contains(("s2", "/v1/agent/self", "hush"), _cluster.Requests);
    }

    // Otherwise any program at an inferred address could pass for a member by redirecting to one.
    [Fact]
    public async Task An_inferred_address_that_redirects_gets_no_token()
    {
        await _cluster.DisposeAsync();
        await _cluster.StartAsync(3, usesTls: true);
        _cluster.Servers[2].RedirectsTo = _cluster.Servers[0].Port;

        string line = await RunAsync(1, "-address https://FIRST -insecure -token hush");

        Assert.Equal([("s3", "/v1/status/peers", "")], _cluster.Requests.Where(static request => request.Server is "s3"));
        Assert.Contains($"redirect to https://127.0.0.1:{_cluster.Servers[0].Port} is refused", line, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("unhealthy", "", "after 2s, s3 is not healthy")]
    [InlineData("unhealthy", "s2", "after 2s, s3.eu.west is not healthy")]
    [InlineData("unhealthy", "-dry-run", "s3 is not healthy")]
    [InlineData("behind", "", "s3 has not caught up with the leader")]
    [InlineData("silent", "", "and this one as s3=HTTP_ADDRESS")]
    [InlineData("no vote", "", "the cluster cannot lose a voter, because it has only 2; --allow-outage")]
    [InlineData("removed", "", "restarted: the cluster cannot lose a voter")]
    [InlineData("removed", "-allow-outage s1 s2 s3", "\"s3\": no such server")]
    [InlineData("", "s2=FIRST", "is s1, not s2")]
    [InlineData("", "s2 id-s2", "s2 must be named only once")]
    [InlineData("", "-skip s2,s9", "\"s9\": no such server")]
    [InlineData("", "-tls-upgrade", "--tls-upgrade: needs --ca-cert")]
    [InlineData("", "-token hush -insecure s1=FIRST", "if the server has no TLS yet, add --tls-upgrade")]
    public async Task An_unsafe_start_is_refused(string fault, string arguments, string reason)
    {
        Break(_cluster.Servers[2], fault);

        string line = await RunAsync(1, arguments);

        Assert.StartsWith("error: nothing was restarted: ", line, StringComparison.Ordinal);
        Assert.Contains(reason, line, StringComparison.Ordinal);
        Assert.Empty(Steps);
    }

    [Theory]
    [InlineData("no vote", "s3", "s3")]
    [InlineData("removed", "-allow-outage", "s2 to:s2 s1")]
    [InlineData("", "-insecure s1=FIRST", "to:s2 s1")]
    [InlineData("", "-insecure -token hush -tls-upgrade s1=FIRST", "to:s2 s1")]
    public async Task A_safe_or_accepted_start_goes_ahead(string fault, string arguments, string steps)
    {
        Break(_cluster.Servers[2], fault);
        await RunAsync(0, arguments);
        Assert.Equal(steps, Steps);
    }

    [Theory]
    [InlineData(
        "not restarted", "after 2s, s3 has not restarted, although the command has succeeded; to wait longer, use -timeout")]
    [InlineData("silent", "Unexpected response code: 500")]
    [InlineData("unhealthy", "s3 is not healthy")]
    [InlineData("behind", "s3 has not caught up")]
    [InlineData("no vote", "s3 does not vote again")]
    [InlineData("removed", "s3 is not in the Raft configuration")]
    [InlineData("Ctrl+C", "interrupted")]
    [Slow]
    public async Task The_run_stops_at_a_server_that_is_not_back(string fault, string reason)
    {
        _cluster.Restarted = server => Break(server, server.Name is "s3" ? fault : "");

        string line = await RunAsync(1, "");

        Assert.StartsWith("error: stopped at s3: ", line, StringComparison.Ordinal);
        Assert.Contains(reason, line, StringComparison.Ordinal);
        Assert.EndsWith(". To continue, repeat the command with --skip s2\n", line, StringComparison.Ordinal);
        Assert.Equal("s2 s3", Steps);

        _cluster.Servers[2] = new("s3", _cluster.Servers[2].Port);
        _cluster.Restarted = static _ => { };
        await RunAsync(0, "--skip s2");
        Assert.Equal("s2 s3 s3 to:s2 s1", Steps);
    }

    [Fact]
    public async Task A_request_that_a_restarting_machine_loses_is_repeated()
    {
        _cluster.Restarted = static server => server.LosesRequest = true;

        await RunAsync(0, "-timeout 2m");

        Assert.Equal("s2 s3 to:s2 s1", Steps);
    }

    [Fact]
    public async Task A_long_wait_is_shown_on_standard_error()
    {
        Break(_cluster.Servers[2], "behind");
        Assert.StartsWith(
            "cluster: waiting: s3 has not caught up with the leader\nerror: nothing was restarted: after 6s, ",
            await RunAsync(1, "-timeout 6s"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_failed_transfer_stops_the_run()
    {
        _cluster.RefusesTransfers = true;
        Assert.Contains("stopped at s1: s1 still leads after 3 transfers", await RunAsync(1, ""), StringComparison.Ordinal);
        Assert.Equal("s2 s3 to:s2 to:s2 to:s2", Steps);
    }

    // A program that cannot be run is refused before anything is restarted. On Windows only the shell can find that out.
    [TheoryOn(Systems.Unix)]
    [InlineData("./none", "COMMAND \"./none\": must be a program, or a line for the shell")]
    [InlineData("./text", "COMMAND \"./text\": must be executable")]
    public async Task A_wrong_program_is_refused(string command, string reason)
    {
        await File.WriteAllTextAsync(Path.Combine(_directory.Path, "text"), "");
        Assert.Contains(reason, await RunAsync(1, "", command), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "stopped at s2: echo s2 && exit 7 failed with exit code 7")]
    [InlineData("-timeout 0s", "--timeout \"0s\": must be a positive duration")]
    public async Task A_wrong_command_is_reported(string arguments, string reason) =>
        Assert.Contains(reason, await RunAsync(1, arguments, "echo $1 && exit 7"), StringComparison.Ordinal);

    [Fact]
    public async Task A_command_that_hangs_is_reported()
    {
        string line = await RunAsync(1, "-timeout 1s", $"{ShellLines.Forever} && echo $1");

        Assert.Contains("did not end within the -timeout of 1s, and still runs as process ", line, StringComparison.Ordinal);
        using Process command = Process.GetProcessById(int.Parse(line.Split("as process ")[1].Split('.')[0], provider: null));
        command.Kill(entireProcessTree: true);
        await command.WaitForExitAsync().DefaultTimeout();
    }

    [Fact]
    public async Task A_server_reports_its_start()
    {
        HashSet<string> times = [];
        for (int starts = 1; starts <= 2; starts++)
        {
            await using ServerHost host = TestBed.Single(new SumMachine());
            await host.StartAsync();
            await using ApiServer api = await ApiServer.StartAsync(host);
            for (int i = 0; i < 2; i++)
            {
                Reply self = await api.SendAsync("GET", "/v1/agent/self");
                times.Add(JsonNode.Parse(self.Bytes)!["config"]!["RaftSim"]!["StartTime"]!.GetValue<string>());
            }

            Assert.Equal(starts, times.Count);
        }
    }

    private void Break(RestartingServer server, string fault)
    {
        server.Starts -= fault is "not restarted" ? 1 : 0;
        server.Answers = fault is not "silent";
        server.IsHealthy = fault is not "unhealthy";
        server.Applied -= fault is "behind" ? 1 : 0;
        server.Votes = fault is not "no vote";
        server.IsInRaft = fault is not "removed";
        if (fault is "Ctrl+C")
        {
            _interruption.Cancel();
        }
    }

    // Returns the output of a run that succeeds, and the error of one that fails.
    private async Task<string> RunAsync(int exit, string arguments, string command = RestartingCluster.Command)
    {
        string address = arguments.Contains("-address", StringComparison.Ordinal) ? "" : "-address http://FIRST";
        string timeout = arguments.Contains("-timeout", StringComparison.Ordinal) ? "" : "-timeout 2s";
        string[] words = $"{address} {timeout} {arguments}"
            .Replace("FIRST", $"127.0.0.1:{_cluster.Servers[0].Port}", StringComparison.Ordinal)
            .Replace("SECOND", $"127.0.0.1:{_cluster.Servers[1].Port}", StringComparison.Ordinal)
            .Replace("THIRD", $"127.0.0.1:{_cluster.Servers[2].Port}", StringComparison.Ordinal)
            .Split(' ', StringSplitOptions.RemoveEmptyEntries);
        CancellationToken interrupted = _interruption.IsCancellationRequested ? CancellationToken.None : _interruption.Token;
        (string output, string error) =
            await InProcess.EndAsync(exit, _directory.Path, With, ["operator", "rolling-restart", command, .. words]);
        return exit == 0 ? output : error;

        Terminal With(Terminal terminal) =>
            terminal with { Time = _cluster, Environment = _environment, CatchInterruption = () => interrupted };
    }
}
