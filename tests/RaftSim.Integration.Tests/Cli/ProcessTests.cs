using System.Globalization;
using System.Net;
using System.Text.Json;
using RaftSim.Conformance;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>Tests servers in separate processes, including <c>kill -9</c>.</summary>
public sealed class ProcessTests : IAsyncLifetime, IAsyncDisposable
{
    private const int Attempts = 5;

    private readonly TemporaryFolder _folder = new();
    private readonly HttpClient _client = new();
    private readonly ChildServer?[] _servers = new ChildServer?[3];
    private int[] _ports = [];
    private string _engine = Engines.Builtin;

    public Task InitializeAsync() => Task.CompletedTask;

    // The test framework calls only this method. Without it, every test would leave its processes running.
    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        foreach (ChildServer? server in _servers)
        {
            if (server is not null)
            {
                await server.DisposeAsync();
            }
        }

        _client.Dispose();
        _folder.Dispose();
    }

    // Goal: after a follower is killed, the health status is 429. Then the server is removed, and the cluster is
    // healthy without failure tolerance. When the server returns, it is added and promoted. The leader stays the same,
    // and SIGTERM ends a server with exit code 0.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_killed_process_is_pruned_and_promoted_again_when_it_returns(string engine)
    {
        _engine = engine;
        await StartAllAsync();
        Health whole = await HealthAsync(0, health => health is { Status: HttpStatusCode.OK, Voters.Count: 3 });
        Assert.Equal(1, whole.FailureTolerance);
        int victim = Enumerable.Range(0, 3).First(i => whole.Voters[RaftAddress(i)] != whole.Leader);
        int witness = Enumerable.Range(0, 3).First(i => i != victim);

        // The clean-up is disabled until status 429 has been observed, because the dead server could otherwise be
        // removed before the next request.
        await ConfigureAsync(witness, """{"CleanupDeadServers":false,"LastContactThreshold":"2s","MaxTrailingLogs":250}""");
        await _servers[victim]!.KillAsync();
        Health without = await HealthAsync(witness, health => health.Status == HttpStatusCode.TooManyRequests);
        Assert.Equal(3, without.Voters.Count);
        await ConfigureAsync(witness, """{"CleanupDeadServers":true,"LastContactThreshold":"2s","MaxTrailingLogs":250}""");
        Health pruned = await HealthAsync(witness, health => health is { Status: HttpStatusCode.OK, Servers: 2 });
        Assert.Equal(0, pruned.FailureTolerance);

        await RestartAsync(victim);
        Health healed = await HealthAsync(witness, health => health is { Status: HttpStatusCode.OK, Voters.Count: 3 });
        Assert.Equal(1, healed.FailureTolerance);
        Assert.Equal(whole.Voters[RaftAddress(victim)], healed.Voters[RaftAddress(victim)]);
        Assert.Equal(whole.Leader, healed.Leader);
        Assert.Equal(0, await _servers[victim]!.TerminateAsync());
        Assert.Equal("", _servers[victim]!.Error.Text);
    }

    // Goal: after all servers are killed at once, the configuration and its indexes are unchanged.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task After_all_processes_were_killed_the_configuration_is_as_before(string engine)
    {
        _engine = engine;
        await StartAllAsync();
        await HealthAsync(0, health => health is { Status: HttpStatusCode.OK, Voters.Count: 3 });
        await ConfigureAsync(1, """{"CleanupDeadServers":false,"LastContactThreshold":"800ms","MaxTrailingLogs":77}""");
        string before = await _client.GetStringAsync(Url(2, "autopilot/configuration")).WaitAsync(Quick.SafetyNet);

        await Task.WhenAll(_servers.Select(server => server!.KillAsync()));
        for (int i = 0; i < _servers.Length; i++)
        {
            await RestartAsync(i);
        }

        await HealthAsync(0, health => health is { Status: HttpStatusCode.OK, Voters.Count: 3 });
        string after = await _client.GetStringAsync(Url(0, "autopilot/configuration")).WaitAsync(Quick.SafetyNet);
        Assert.Equal(before, after);
        Assert.Contains("\"MaxTrailingLogs\":77", after, StringComparison.Ordinal);
    }

    // Goal: all servers are killed at once during writes, and only two of three disks return. Every acknowledged write
    // is still there.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Acknowledged_writes_survive_when_all_die_and_one_stays_away(string engine)
    {
        _engine = engine;
        await StartAllAsync();
        Health whole = await HealthAsync(0, health => health is { Status: HttpStatusCode.OK, Voters.Count: 3 });
        int leader = Enumerable.Range(0, 3).First(i => whole.Voters[RaftAddress(i)] == whole.Leader);
        for (int round = 0; round < Repeats.Of(quick: 1, full: _servers.Length); round++)
        {
            // The leader is the first to stay away, because only its disk has every write for certain.
            int away = (leader + round) % _servers.Length;
            int acknowledged = 0;
            int through = (away + 1) % _servers.Length;
            TaskCompletionSource several = new(TaskCreationOptions.RunContinuationsAsynchronously);
            Task writing = Task.Run(async () =>
            {
                for (int i = 1; ; i++)
                {
                    await ConfigureAsync(
                        through,
                        Invariant($$"""{"CleanupDeadServers":false,"LastContactThreshold":"2s","MaxTrailingLogs":{{i}}}"""));
                    acknowledged = i;
                    if (i == 20)
                    {
                        several.SetResult();
                    }
                }
            });
            await several.Task.WaitAsync(Quick.SafetyNet);

            // The server that the writer uses dies first. Otherwise it might have time to report the death of the leader.
            await Task.WhenAll(_servers.OrderBy(server => server != _servers[through]).Select(server => server!.KillAsync()));
            await Assert.ThrowsAnyAsync<HttpRequestException>(() => writing.WaitAsync(Quick.SafetyNet));

            int[] back = [.. Enumerable.Range(0, _servers.Length).Where(server => server != away)];
            foreach (int server in back)
            {
                await RestartAsync(server);
            }

            await HealthAsync(back[0], health => health.Voters.Count == 3);
            using JsonDocument config = JsonDocument.Parse(await _client
                .GetStringAsync(Url(back[0], "autopilot/configuration")).WaitAsync(Quick.SafetyNet));
            Assert.InRange(config.RootElement.GetProperty("MaxTrailingLogs").GetInt32(), acknowledged, acknowledged + 1);
            await RestartAsync(away);
            await HealthAsync(away, health => health is { Status: HttpStatusCode.OK, Voters.Count: 3 });
        }
    }

    // Goal: a server with an emptied folder returns under a new id and replaces the old server.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_server_with_an_emptied_folder_returns_as_a_new_one(string engine)
    {
        _engine = engine;
        await StartAllAsync();
        Health whole = await HealthAsync(0, health => health is { Status: HttpStatusCode.OK, Voters.Count: 3 });
        int victim = Enumerable.Range(0, 3).First(i => whole.Voters[RaftAddress(i)] != whole.Leader);
        int witness = Enumerable.Range(0, 3).First(i => i != victim);
        string old = whole.Voters[RaftAddress(victim)];

        await _servers[victim]!.KillAsync();
        Directory.Delete(DataFolder(victim), recursive: true);
        await RestartAsync(victim);

        Health healed = await HealthAsync(witness, health => health is { Status: HttpStatusCode.OK, Voters.Count: 3 }
            && health.Voters.GetValueOrDefault(RaftAddress(victim)) is { } id && id != old);
        Assert.Equal(1, healed.FailureTolerance);
        Assert.DoesNotContain(old, healed.Voters.Values);
    }

    // Other programs may take the free ports before the processes start. If so, everything starts again with other ports.
    private async Task StartAllAsync()
    {
        for (int attempt = 1; ; attempt++)
        {
            _ports = ChildServer.FreePorts(6);
            for (int i = 0; i < _servers.Length; i++)
            {
                _servers[i] = Start(i);
            }

            try
            {
                foreach (ChildServer? server in _servers)
                {
                    await server!.Out.WaitForAsync("http://");
                }

                return;
            }
            catch (InvalidOperationException) when (attempt < Attempts && _servers.Any(HasNoPort))
            {
                foreach (ChildServer? server in _servers)
                {
                    await server!.DisposeAsync();
                }

                Directory.Delete(Path.Combine(_folder.Path, "data"), recursive: true);
            }
        }

        static bool HasNoPort(ChildServer? server) =>
            server!.Error.Text.Contains("in use", StringComparison.Ordinal);
    }

    private async Task RestartAsync(int i)
    {
        await _servers[i]!.DisposeAsync();
        _servers[i] = Start(i);
        await _servers[i]!.Out.WaitForAsync("http://");
    }

    private ChildServer Start(int i) => ChildServer.Start(_folder.Path,
    [
        "server", "--engine", _engine, "--name", NameOf(i), "--data-dir", DataFolder(i),
        "--http", Invariant($"127.0.0.1:{_ports[2 * i]}"), "--rpc", RaftAddress(i),
        "--peers", string.Join(',', Enumerable.Range(0, 3).Select(peer => $"{NameOf(peer)}={RaftAddress(peer)}")),
        .. ChildServer.Timings,
    ]);

    private async Task ConfigureAsync(int through, string configuration)
    {
        using StringContent content = new(configuration);
        using HttpResponseMessage put = await _client
            .PutAsync(Url(through, "autopilot/configuration"), content).WaitAsync(Quick.SafetyNet);
        Assert.Equal("true", await put.Content.ReadAsStringAsync());
    }

    // Sends requests as often as autopilot computes a state.
    private async Task<Health> HealthAsync(int through, Func<Health, bool> isWished)
    {
        using PeriodicTimer states = new(Quick.StateInterval);
        using CancellationTokenSource net = new(Quick.SafetyNet);
        while (true)
        {
            Health health = await AskAsync(through);
            if (isWished(health))
            {
                return health;
            }

            await states.WaitForNextTickAsync(net.Token);
        }
    }

    private async Task<Health> AskAsync(int through)
    {
        using HttpResponseMessage response = await _client
            .GetAsync(Url(through, "autopilot/health")).WaitAsync(Quick.SafetyNet);
        string body = await response.Content.ReadAsStringAsync();
        if (response.StatusCode is not (HttpStatusCode.OK or HttpStatusCode.TooManyRequests))
        {
            return new Health(response.StatusCode, 0, "", 0, new(StringComparer.Ordinal));
        }

        using JsonDocument json = JsonDocument.Parse(body);
        JsonElement root = json.RootElement;
        SortedDictionary<string, string> voters = new(StringComparer.Ordinal);
        JsonElement servers = root.GetProperty("Servers");
        foreach (JsonElement server in servers.ValueKind == JsonValueKind.Array
            ? [.. servers.EnumerateArray()]
            : Array.Empty<JsonElement>())
        {
            if (server.GetProperty("Voter").GetBoolean())
            {
                voters[server.GetProperty("Address").GetString()!] = server.GetProperty("ID").GetString()!;
            }
        }

        return new Health(
            response.StatusCode,
            root.GetProperty("FailureTolerance").GetInt32(),
            root.GetProperty("Leader").GetString()!,
            servers.ValueKind == JsonValueKind.Array ? servers.GetArrayLength() : 0,
            voters);
    }

    private static string NameOf(int i) => Invariant($"s{i + 1}");

    private string RaftAddress(int i) => Invariant($"127.0.0.1:{_ports[(2 * i) + 1]}");

    private string DataFolder(int i) => Path.Combine(_folder.Path, "data", NameOf(i));

    private string Url(int i, string path) => Invariant($"http://127.0.0.1:{_ports[2 * i]}/v1/operator/{path}");

    private static string Invariant(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    private sealed record Health(
        HttpStatusCode Status, int FailureTolerance, string Leader, int Servers, SortedDictionary<string, string> Voters);
}
