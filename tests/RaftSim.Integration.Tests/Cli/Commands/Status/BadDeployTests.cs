using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Follows <c>raftsim help divergence</c> and <c>raftsim help poison-command</c> on running servers.</summary>
public sealed class BadDeployTests : IAsyncLifetime, IDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly ConcurrentDictionary<string, DivergingMachine> _machines = new(StringComparer.Ordinal);
    private readonly Dictionary<string, WebApplication> _apis = new(StringComparer.Ordinal);
    private LocalCluster _cluster = null!;

    // What s2 and s3 add to their states, the server with the correct state, and the servers that are reported. A restart undoes
    // the addition. So unless s1 is correct, a restart can erase the only correct state.
    public static TheoryData<string, int, int, string, string> Divergences
    {
        get
        {
            TheoryData<string, int, int, string, string> cases = [];
            foreach (string engine in new[] { Engines.Builtin, Engines.DotNext })
            {
                cases.Add(engine, 0, 100, "s1", "s3");
                cases.Add(engine, 0, 100, "s3", "s3");
                cases.Add(engine, 100, 200, "s2", "s1 s2 s3");
            }

            return cases;
        }
    }

    private string Restarts => Path.Combine(_directory.Path, "restarts");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (WebApplication api in _apis.Values)
        {
            await api.DisposeAsync();
        }

        await _cluster.DisposeAsync();
    }

    public void Dispose() => _directory.Dispose();

    [Theory]
    [MemberData(nameof(Divergences))]
    [Slow]
    public async Task A_divergence_is_repaired(string engine, int second, int third, string correct, string reported)
    {
        await StartAsync(engine, name => _machines[name] = new(hasChecksum: true), configure: null);
        await TestBed.ReplyAsync<CommandReply>(_cluster.Servers[0], new ProposeRequest(default));
        await _cluster.StabilizeAsync();
        _machines["s2"].Drift(second);
        _machines["s3"].Drift(third);
        foreach (string name in _apis.Keys)
        {
            // A diverged leader transfers leadership, and a server is unhealthy until it has reported the new term.
            JsonNode status = await WaitForServersAsync(name, "diverged", reported, others: "healthy");
            Assert.Equal([DataRemedies.ForDivergence], status["Next"]!.AsArray().Select(static step => (string?)step));
            Assert.Contains("s3 has diverged: its state differs", $"{status["Reasons"]}", StringComparison.Ordinal);
        }

        await Wait.UntilAsync(
            () => InProcess.RunAsync(".", null, "status", "-address", _apis["s1"].Urls.Single()),
            static run => run.Exit == 2 && run.Out.EndsWith("raftsim help divergence\n", StringComparison.Ordinal),
            "the status to end with the remedy");
        long expected = _machines[correct].Count;
        Assert.Contains("raftsim help divergence", await RunAsync(0, "s1", "operator safe-to-stop -wait 1m s2"),
            StringComparison.Ordinal);
        Assert.Contains("--save-dir DIR", await DeployAsync(1), StringComparison.Ordinal);
        Assert.Contains("-cleanup-dead-servers=false", await DeployAsync(1, "-save-dir", "saved"), StringComparison.Ordinal);
        await RunAsync(0, "s1", "operator autopilot set-config -cleanup-dead-servers=false");
        Assert.Contains("the state of every server must be saved", await RunAsync(
            1, "s1", $"operator rolling-restart -save-dir saved $1 s2={_apis["s2"].Urls.Single()}"), StringComparison.Ordinal);
        Assert.False(File.Exists(Restarts));

        string earlier = Path.Combine(Directory.CreateDirectory(Path.Combine(_directory.Path, "saved")).FullName, "s1.1.snap");
        await File.WriteAllTextAsync(earlier, "kept");
        await DeployAsync(0, "-save-dir", "saved", "-skip", correct);
        Assert.Equal("kept", await File.ReadAllTextAsync(earlier));

        await RunAsync(0, correct, "operator snapshot save -stale correct.snap");
        await RunAsync(0, "s1", "operator snapshot restore correct.snap");
        string others = string.Join(',', _apis.Keys.Except([correct], StringComparer.Ordinal));
        await DeployAsync(0, "-save-dir", "saved", "-skip", others);
        Assert.Equal(_apis.Keys, ReadRestarts().Order(StringComparer.Ordinal));
        await RunAsync(0, "s1", "operator autopilot set-config -cleanup-dead-servers=true");
        await Wait.UntilAsync(() => _machines.Values.All(machine => machine.Count == expected));
        await WaitForServersAsync("s1", "healthy", "s1 s2 s3");
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    [Slow]
    public async Task A_state_that_a_rolling_restart_erases_is_in_its_archive(string engine)
    {
        await StartAsync(engine, name => _machines[name] = new(hasChecksum: true), TestBed.KeepDeadServers);
        await TestBed.ReplyAsync<CommandReply>(_cluster.Servers[0], new ProposeRequest(default));
        await _cluster.StabilizeAsync();
        _machines["s3"].Drift();
        long expected = _machines["s3"].Count;
        await WaitForServersAsync("s1", "diverged", "s3");

        await DeployAsync(0, "-save-dir", "saved");
        Assert.DoesNotContain(expected, _machines.Values.Select(static machine => machine.Count));

        await RunAsync(0, "s1", "operator snapshot restore saved/s3.1.snap");
        await Wait.UntilAsync(() => _machines.Values.All(machine => machine.Count == expected));
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task A_pending_skip_is_shown_until_all_servers_agree(string engine)
    {
        await StartAsync(engine, static _ => new SumMachine(failsAt: 13) { HasNoSnapshots = true }, TestBed.KeepDeadServers);
        await using ClientSession session = await ClientSession.OpenAsync(_cluster.Servers).DefaultTimeout();
        Task fatal = session.ApplyAsync(SumMachine.Add(13).Payload);
        await Wait.UntilAsync(() => _cluster.Servers.Any(static server => server.Failure is not null));
        string value = _cluster.Servers.Select(static server => server.Failure).First(static failure => failure is not null)!
            .Message.Split("SkipCommands=")[1];
        await Task.WhenAll(_cluster.Servers.Select(static server => server.StopAsync())).DefaultTimeout();
        await Task.WhenAll(_cluster.Servers.Take(2).Select(StartWithSettingAsync));

        foreach (string name in new[] { "s1", "s2" })
        {
            JsonNode status = await WaitForServersAsync(name, "awaits-skip", "s1 s2");
            Assert.Equal("degraded", (string?)status["Verdict"]);
            Assert.EndsWith("missing: s3", (string?)Assert.Single(status["Reasons"]!.AsArray()), StringComparison.Ordinal);
            Assert.Equal(DataRemedies.ForPendingSkip($"SkipCommands={value}"), (string?)Assert.Single(status["Next"]!.AsArray()));
        }

        Assert.EndsWith("raftsim help poison-command\n", await RunAsync(2, "s1", "status"), StringComparison.Ordinal);

        // A token with only operator:read cannot read the members.
        using HttpClient http = new();
        Uri explanation = new($"{_apis["s1"].Urls.Single()}/v1/operator/autopilot/explain");
        await Wait.UntilAsync(async () =>
        {
            using HttpResponseMessage response = await http.GetAsync(explanation);
            return (await response.Content.ReadAsStringAsync()).Contains("\"PendingSkip\"", StringComparison.Ordinal);
        });

        await StartWithSettingAsync(_cluster.Servers[2]);
        await Assert.ThrowsAsync<RaftRequestException>(() => fatal.DefaultTimeout());
        foreach (string name in _apis.Keys)
        {
            await WaitForServersAsync(name, "healthy", "s1 s2 s3");
        }

        Task StartWithSettingAsync(LocalServer server)
        {
            server.SkipCommands = value;
            return server.StartAsync().DefaultTimeout();
        }
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task A_failed_command_waits_for_the_server_that_status_names(string engine)
    {
        await StartAsync(engine, static _ => new SumMachine(failsAt: 13), TestBed.KeepDeadServers);
        await _cluster.Servers[2].StopAsync().DefaultTimeout();
        await using ClientSession session = await ClientSession.OpenAsync([.. _cluster.Servers.Take(2)]).DefaultTimeout();
        Task failing = session.ApplyAsync(SumMachine.Add(13).Payload);

        JsonNode status = await WaitForServersAsync("s1", "awaits-skip", "s1 s2");
        Assert.Contains(
            "has thrown System.InvalidOperationException, until all servers agree; missing: s3", $"{status["Reasons"]}",
            StringComparison.Ordinal);
        Assert.Contains("Start or reconnect each missing server", $"{status["Next"]}", StringComparison.Ordinal);

        await _cluster.Servers[2].StartAsync().DefaultTimeout();
        RaftRequestException refusal = await Assert.ThrowsAsync<RaftRequestException>(() => failing.DefaultTimeout());
        Assert.Equal(RaftRequestError.Refused, refusal.Error);
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    [Slow]
    public async Task A_command_that_hangs_on_all_servers_is_named(string engine)
    {
        using Gate apply = new();
        await StartAsync(engine, _ => new StubStateMachine { OnApply = (_, _) => apply.Pass() }, static options =>
        {
            TestBed.KeepDeadServers(options);
            options.RequestTimeout = Duration.Seconds(5);
        });
        Task<ServerReply> hanging = _cluster.Servers[0].RequestAsync(new ProposeRequest(new byte[1]));

        JsonNode status = await WaitForServersAsync("s2", "cannot-apply", "s1 s2 s3");
        apply.Open();

        Assert.Equal("degraded", (string?)status["Verdict"]);
        Assert.Matches(@"s3 cannot apply: Apply has not returned from the command at index \d+ for", $"{status["Reasons"]}");
        Assert.Equal(DataRemedies.ForApplyStall, (string?)Assert.Single(status["Next"]!.AsArray()));
        await hanging.DefaultTimeout();
        await WaitForServersAsync("s2", "healthy", "s1 s2 s3");
    }

    private async Task StartAsync(string engine, Func<string, IStateMachine> machine, Action<RaftServerOptions>? configure)
    {
        _cluster = await TestBed.StartAsync(3, Path.Combine(_directory.Path, "data"), null, machine, configure, engine);
        foreach (LocalServer server in _cluster.Servers)
        {
            _apis[server.Name] = await TestWeb.ServeAsync(server);
        }
    }

    // Returns the status once exactly the named servers have a health, and the others have theirs, if one is given.
    private Task<JsonNode> WaitForServersAsync(
        string asked, string health, string names, string? others = null) => Wait.UntilAsync(
        async () => JsonNode.Parse(
            (await InProcess.RunAsync(".", null, "status", "-json", "-address", _apis[asked].Urls.Single())).Out)!,
        status => status["Servers"]!.AsArray()
            .Where(server => string.Equals((string?)server!["Health"], health, StringComparison.Ordinal))
            .Select(static server => (string?)server!["Name"]).Order(StringComparer.Ordinal)
            .SequenceEqual(names.Split(' '), StringComparer.Ordinal)
            && (others is null || status["Servers"]!.AsArray().All(
                server => new[] { health, others }.Contains((string?)server!["Health"], StringComparer.Ordinal))),
        $"{names} to be {health}");

    private async Task<string> RunAsync(int exit, string asked, string command)
    {
        (string output, string error) = await InProcess.EndAsync(
            exit, _directory.Path, null, [.. command.Split(' '), "-address", _apis[asked].Urls.Single()]);
        return output + error;
    }

    // The command only names the server in a file. The test then restarts that server.
    private async Task<string> DeployAsync(int exit, params string[] options)
    {
        int restarted = ReadRestarts().Length;
        IEnumerable<string> servers = _apis.Select(static api => $"{api.Key}={api.Value.Urls.Single()}");
        Task<(string Out, string Error)> run = InProcess.EndAsync(exit, _directory.Path, null,
        [
            "operator", "rolling-restart", "-address", _apis["s1"].Urls.Single(), .. options,
            RestartingCluster.Command, .. servers,
        ]);
        await Wait.UntilAsync(async () =>
        {
            if (ReadRestarts().ElementAtOrDefault(restarted) is { } name)
            {
                AssertEach(_apis.Keys, one => Assert.Contains(
                    Directory.GetFiles(Path.Combine(_directory.Path, "saved"), $"{one}.*.snap"),
                    static file => new FileInfo(file).Length > "kept".Length));
                LocalServer server = _cluster.Servers.Single(one => string.Equals(one.Name, name, StringComparison.Ordinal));
                await server.StopAsync();
                await server.StartAsync();
                restarted++;
            }

            return run.IsCompleted;
        });
        (string output, string error) = await run;
        return output + error;
    }

    private string[] ReadRestarts()
    {
        if (!File.Exists(Restarts))
        {
            return [];
        }

        using StreamReader reader = new(new FileStream(Restarts, FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
        return reader.ReadToEnd().Split('\n', StringSplitOptions.TrimEntries)[..^1];
    }
}
