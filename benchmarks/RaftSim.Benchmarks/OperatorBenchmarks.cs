using System.Net;
using System.Text.Json.Nodes;
using BenchmarkDotNet.Attributes;
using Microsoft.AspNetCore.Builder;
using RaftSim.DotNext;
using RaftSim.Http;
using RaftSim.Runtime;

namespace RaftSim.Benchmarks;

/// <summary>
/// Calls the operator API of three servers in one process, which use TCP and sync every write. The intervals that time failure
/// detection and pruning are a fifth of their defaults, so that the class runs within minutes.
/// </summary>
[InvocationCount(1, 1)]
public class OperatorBenchmarks : IAsyncDisposable
{
    private const string Configuration = "/v1/operator/autopilot/configuration";
    private const string Health = "/v1/operator/autopilot/health";
    private const int Speedup = 5;
    private const int Writes = 192;
    private const int Reads = 2_000;
    private const int Failures = 4;

    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(10);

    private DirectoryInfo _directory = null!;
    private LocalCluster _cluster = null!;
    private LocalServer _follower = null!;
    private WebApplication _web = null!;
    private HttpClient _client = null!;
    private int _failures;

    [Params("builtin", "dotnext")]
    public string Engine { get; set; } = "";

    [GlobalSetup(Targets = [nameof(CheckAndSet1), nameof(CheckAndSet64), nameof(ReadHealth)])]
    public async Task StartAsync()
    {
        _directory = Directory.CreateTempSubdirectory("raftsim-operator-");
        _cluster = new(new LocalClusterOptions { DataFolder = _directory.FullName, Configure = Configure });
        await _cluster.StartAsync();
        LocalServer leader = await _cluster.WaitForLeaderAsync();
        _follower = _cluster.Servers.First(server => server != leader);
        _web = OperatorWebHost.Create(leader, "127.0.0.1:0");
        await _web.StartAsync();
        _client = new(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new(_web.Urls.First()) };
        await PollAsync(Health, static (status, health) => status == HttpStatusCode.OK && (int)health["FailureTolerance"]! == 1);
    }

    [GlobalCleanup(Targets = [nameof(CheckAndSet1), nameof(CheckAndSet64), nameof(ReadHealth)])]
    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await _web.DisposeAsync();
        await _cluster.DisposeAsync();
        _directory.Delete(recursive: true);
        GC.SuppressFinalize(this);
    }

    // Autopilot works at fixed intervals, so the failures are spread evenly over the longer one.
    [IterationSetup(Targets = [nameof(DetectFailure), nameof(Prune)])]
    public void StartForFailure()
    {
        StartAsync().GetAwaiter().GetResult();
        TimeSpan interval = new RaftServerOptions().AutopilotReconcileInterval.ToTimeSpan() / Speedup;
        Task.Delay(interval * (_failures++ % Failures) / Failures).Wait();
    }

    [IterationCleanup(Targets = [nameof(DetectFailure), nameof(Prune)])]
    public void StopAfterFailure() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    [Benchmark(Description = "check-and-set, 1 client", OperationsPerInvoke = Writes), WarmupCount(4), IterationCount(9)]
    public Task CheckAndSet1() => CheckAndSetAsync(clients: 1, Writes);

    [Benchmark(Description = "check-and-set, 64 clients", OperationsPerInvoke = 10 * Writes), WarmupCount(4), IterationCount(9)]
    public Task CheckAndSet64() => CheckAndSetAsync(clients: 64, 10 * Writes);

    [Benchmark(Description = "health, 1 client", OperationsPerInvoke = Reads), WarmupCount(2), IterationCount(7)]
    public async Task ReadHealth()
    {
        for (int i = 0; i < Reads; i++)
        {
            using HttpResponseMessage response = await _client.GetAsync(Health);
            if (response.StatusCode is not (HttpStatusCode.OK or HttpStatusCode.TooManyRequests))
            {
                throw new InvalidOperationException($"the health request has the status {response.StatusCode}");
            }
        }
    }

    [Benchmark(Description = "follower killed, health is 429"), WarmupCount(0), IterationCount(Failures)]
    public async Task DetectFailure()
    {
        await _follower.KillAsync();
        await PollAsync(Health, static (status, _) => status == HttpStatusCode.TooManyRequests);
    }

    [Benchmark(Description = "follower killed and removed"), WarmupCount(0), IterationCount(Failures)]
    public async Task Prune()
    {
        await _follower.KillAsync();
        await PollAsync("/v1/operator/raft/configuration", static (_, raft) => raft["Servers"]!.AsArray().Count == 2);
    }

    private void Configure(RaftServerOptions options)
    {
        options.Engine = Engine == "dotnext" ? new DotNextEngine() : null;
        options.AnnounceInterval /= Speedup;
        options.FailureTimeout /= Speedup;
        options.AutopilotStateInterval /= Speedup;
        options.AutopilotReconcileInterval /= Speedup;
    }

    // One operation reads the configuration and writes it back. Concurrent clients mostly conflict, which is also a log entry.
    private async Task CheckAndSetAsync(int clients, int operations)
    {
        int applied = 0;
        await Task.WhenAll(Enumerable.Range(0, clients).Select(async _ =>
        {
            for (int i = 0; i < operations / clients; i++)
            {
                JsonNode settings = JsonNode.Parse(await _client.GetStringAsync(Configuration))!;
                settings["MaxTrailingLogs"] = 250 + i;
                using StringContent body = new(settings.ToJsonString());
                using HttpResponseMessage response =
                    await _client.PutAsync($"{Configuration}?cas={settings["ModifyIndex"]}", body);
                string result = await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
                Interlocked.Add(ref applied, bool.Parse(result) ? 1 : 0);
            }
        }));

        // A client conflicts only if another one has succeeded since its read.
        if (applied < operations / clients)
        {
            throw new InvalidOperationException($"only {applied} of {operations} writes were applied");
        }
    }

    private async Task PollAsync(string path, Func<HttpStatusCode, JsonNode, bool> holds)
    {
        using CancellationTokenSource timeout = new(TimeSpan.FromMinutes(1));
        using PeriodicTimer poll = new(_pollInterval);
        while (await poll.WaitForNextTickAsync(timeout.Token))
        {
            using HttpResponseMessage response = await _client.GetAsync(path, timeout.Token);
            if (response.StatusCode is HttpStatusCode.OK or HttpStatusCode.TooManyRequests
                && holds(response.StatusCode, JsonNode.Parse(await response.Content.ReadAsStringAsync(timeout.Token))!))
            {
                return;
            }
        }
    }
}
