using System.Net;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Runtime;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>
/// Three servers in processes of their own. They follow the real clock, so any of them may lead at any time, or none for a while.
/// Autopilot removes none until a test asks for that.
/// </summary>
internal sealed class ProcessCluster(string engine) : IAsyncDisposable
{
    private readonly TempDirectory _directory = new();
    private readonly HttpClient _client = new();
    private readonly ChildServer?[] _servers = new ChildServer?[3];
    private readonly int[] _ports = ChildServer.FreePorts(6);

    /// <summary>The positions of the servers.</summary>
    public static int[] All => [0, 1, 2];

    /// <summary>The environment variables of the servers that are started from now on.</summary>
    public Dictionary<string, string> Variables { get; } = new(StringComparer.Ordinal);

    /// <summary>The latest process of a server.</summary>
    public ChildServer this[int server] => _servers[server]!;

    /// <summary>Starts servers with further options, and waits until they serve. Their earlier processes are killed.</summary>
    /// <remarks>The first call initializes the cluster.</remarks>
    public Task StartAsync(int[] servers, params string[] options)
    {
        if (servers is [int first, ..] && Array.TrueForAll(_servers, static server => server is null))
        {
            ServerHost.InitCluster(DirectoryOf(first));
        }

        return Task.WhenAll(servers.Select(server => StartOneAsync(server, options)));
    }

    /// <summary>Returns the Raft address of a server.</summary>
    public string AddressOf(int server) => $"127.0.0.1:{_ports[3 + server]}";

    /// <summary>Returns the HTTP address of a server.</summary>
    public string UrlOf(int server) => $"http://127.0.0.1:{_ports[server]}";

    /// <summary>Returns the data directory of a server.</summary>
    public string DirectoryOf(int server) => Path.Combine(_directory.Path, $"s{server + 1}");

    /// <summary>Stores autopilot's settings. They replace all earlier ones, so it is harmless if that happens twice.</summary>
    public async Task ConfigureAsync(int through, int trailingLogs, bool removesDead = false)
    {
        JsonObject settings = new()
        {
            ["CleanupDeadServers"] = removesDead, ["LastContactThreshold"] = "2s", ["MaxTrailingLogs"] = trailingLogs,
        };
        Assert.Equal("true", (await AskLeaderAsync(through, "configuration", settings.ToJsonString())).Text);
    }

    /// <summary>Reads autopilot's settings.</summary>
    public async Task<string> ConfigurationAsync(int through) => (await AskLeaderAsync(through, "configuration")).Text;

    /// <summary>Waits until a server reports three healthy voters.</summary>
    public Task<Health> HealthyAsync(int through) =>
        HealthAsync(through, static health => health is { Status: HttpStatusCode.OK, Voters.Count: 3 });

    /// <summary>Reads the health until it meets a condition.</summary>
    public Task<Health> HealthAsync(
        int through, Func<Health, bool> holds, [CallerArgumentExpression(nameof(holds))] string what = "") =>
        Wait.UntilAsync(() => ReadHealthAsync(through), holds, what);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_servers.OfType<ChildServer>().Select(static server => server.DisposeAsync().AsTask()));
        _client.Dispose();
        _directory.Dispose();
    }

    private async Task StartOneAsync(int server, string[] options)
    {
        await (_servers[server]?.DisposeAsync() ?? ValueTask.CompletedTask);
        _servers[server] = ChildServer.Start(_directory.Path, Variables,
        [
            "server", "--engine", engine, "--name", $"s{server + 1}", "--data-dir", DirectoryOf(server),
            "--http", $"127.0.0.1:{_ports[server]}", "--rpc", AddressOf(server), "--cleanup-dead-servers", "false",
            "--peers", string.Join(',', All.Select(peer => $"s{peer + 1}={AddressOf(peer)}")), "--formation-delay", "300ms",
            .. ChildServer.Timings, .. options,
        ]);
        await this[server].Out.WaitForAsync("http://");
    }

    private async Task<Health> ReadHealthAsync(int through)
    {
        (HttpStatusCode status, string text) = await AskLeaderAsync(through, "health");
        JsonNode body = JsonNode.Parse(text)!;
        JsonArray servers = body["Servers"]?.AsArray() ?? [];
        Dictionary<int, string> voters = servers.Where(static server => (bool)server!["Voter"]!).ToDictionary(
            server => All.Single(one => AddressOf(one) == (string?)server!["Address"]), static server => $"{server!["ID"]}");
        return new(status, (int)body["FailureTolerance"]!, $"{body["Leader"]}", servers.Count, voters);
    }

    private async Task<(HttpStatusCode Status, string Text)> AskLeaderAsync(int through, string path, string? body = null)
    {
        (HttpStatusCode status, string text) = await Wait.UntilAsync(AskAsync, static reply => ChildServer.HasLeader(reply.Text));
        Assert.True(status is HttpStatusCode.OK or HttpStatusCode.TooManyRequests, text);
        return (status, text);

        async Task<(HttpStatusCode Status, string Text)> AskAsync()
        {
            using HttpRequestMessage request =
                new(body is null ? HttpMethod.Get : HttpMethod.Put, $"{UrlOf(through)}/v1/operator/autopilot/{path}");
            request.Content = body is null ? null : new StringContent(body);
            using HttpResponseMessage reply = await _client.SendAsync(request);
            return (reply.StatusCode, await reply.Content.ReadAsStringAsync());
        }
    }

    /// <summary>What autopilot reports, with the ids of the voters by their positions.</summary>
    internal sealed record Health(
        HttpStatusCode Status, int FailureTolerance, string Leader, int Servers, Dictionary<int, string> Voters)
    {
        /// <summary>The position of the leader.</summary>
        public int Leading => Voters.Single(voter => voter.Value == Leader).Key;
    }
}
