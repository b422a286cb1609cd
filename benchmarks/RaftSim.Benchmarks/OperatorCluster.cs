using System.Net;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using RaftSim.DotNext;
using RaftSim.Http;
using RaftSim.Runtime;

namespace RaftSim.Benchmarks;

/// <summary>
/// Three servers in one process, which use TCP and sync every write, and the operator API of their leader. The intervals that
/// time failure detection and pruning are a fifth of their defaults, so that the benchmarks run within minutes.
/// </summary>
internal sealed class OperatorCluster(string engine) : IAsyncDisposable
{
    public const string Health = "/v1/operator/autopilot/health";
    public const int Speedup = 5;

    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(10);

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("raftsim-operator-");
    private LocalCluster _cluster = null!;
    private WebApplication _web = null!;

    public HttpClient Client { get; } = new(new SocketsHttpHandler { UseProxy = false });

    public LocalServer Follower { get; private set; } = null!;

    /// <summary>Returns at the first healthy report.</summary>
    public async Task StartAsync()
    {
        _cluster = new(new LocalClusterOptions { DataFolder = _directory.FullName, Configure = Configure });
        await _cluster.StartAsync();
        LocalServer leader = await _cluster.WaitForLeaderAsync();
        Follower = _cluster.Servers.First(server => server != leader);
        _web = OperatorWebHost.Create(leader, "127.0.0.1:0");
        await _web.StartAsync();
        Client.BaseAddress = new(_web.Urls.First());
        await PollAsync(Health, static (status, health) => status == HttpStatusCode.OK && (int)health["FailureTolerance"]! == 1);
    }

    public async Task PollAsync(string path, Func<HttpStatusCode, JsonNode, bool> holds)
    {
        using CancellationTokenSource timeout = new(TimeSpan.FromMinutes(1));
        using PeriodicTimer poll = new(_pollInterval);
        while (await poll.WaitForNextTickAsync(timeout.Token))
        {
            using HttpResponseMessage response = await Client.GetAsync(path, timeout.Token);
            if (response.StatusCode is HttpStatusCode.OK or HttpStatusCode.TooManyRequests
                && holds(response.StatusCode, JsonNode.Parse(await response.Content.ReadAsStringAsync(timeout.Token))!))
            {
                return;
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        await _web.DisposeAsync();
        await _cluster.DisposeAsync();
        _directory.Delete(recursive: true);
    }

    private void Configure(RaftServerOptions options)
    {
        options.Engine = engine == "dotnext" ? new DotNextEngine() : null;
        options.AnnounceInterval /= Speedup;
        options.FailureTimeout /= Speedup;
        options.AutopilotStateInterval /= Speedup;
        options.AutopilotReconcileInterval /= Speedup;
    }
}
