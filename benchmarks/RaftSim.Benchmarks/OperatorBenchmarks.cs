using System.Net;
using System.Text.Json.Nodes;
using BenchmarkDotNet.Attributes;

namespace RaftSim.Benchmarks;

/// <summary>Measures the throughput of the API of an <see cref="OperatorCluster"/>.</summary>
[InvocationCount(1, 1), Iterations(warmup: 20, measured: 30)]
public class OperatorBenchmarks : IAsyncDisposable
{
    private const string Configuration = "/v1/operator/autopilot/configuration";
    private const int Writes = 192;
    private const int Reads = 2_000;

    private OperatorCluster _cluster = null!;

    [Params("builtin", "dotnext")]
    public string Engine { get; set; } = "";

    [GlobalSetup]
    public Task StartAsync()
    {
        _cluster = new(Engine);
        return _cluster.StartAsync();
    }

    [GlobalCleanup]
    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    [Benchmark(Description = "check-and-set, 1 client", OperationsPerInvoke = Writes)]
    public Task CheckAndSet1() => CheckAndSetAsync(clients: 1, Writes);

    [Benchmark(Description = "check-and-set, 64 clients", OperationsPerInvoke = 10 * Writes)]
    public Task CheckAndSet64() => CheckAndSetAsync(clients: 64, 10 * Writes);

    [Benchmark(Description = "health, 1 client", OperationsPerInvoke = Reads)]
    public async Task ReadHealth()
    {
        for (int i = 0; i < Reads; i++)
        {
            using HttpResponseMessage response = await _cluster.Client.GetAsync(OperatorCluster.Health);
            if (response.StatusCode is not (HttpStatusCode.OK or HttpStatusCode.TooManyRequests))
            {
                throw new InvalidOperationException($"the health request has the status {response.StatusCode}");
            }
        }
    }

    // One operation reads the configuration and writes it back. Concurrent clients mostly conflict, which is also a log entry.
    private async Task CheckAndSetAsync(int clients, int operations)
    {
        int applied = 0;
        await Task.WhenAll(Enumerable.Range(0, clients).Select(async _ =>
        {
            for (int i = 0; i < operations / clients; i++)
            {
                JsonNode settings = JsonNode.Parse(await _cluster.Client.GetStringAsync(Configuration))!;
                settings["MaxTrailingLogs"] = 250 + i;
                using StringContent body = new(settings.ToJsonString());
                using HttpResponseMessage response =
                    await _cluster.Client.PutAsync($"{Configuration}?cas={settings["ModifyIndex"]}", body);
                string result = await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
                if (bool.Parse(result))
                {
                    Interlocked.Increment(ref applied);
                }
            }
        }));

        // A client conflicts only if another one has succeeded since its read.
        if (applied < operations / clients)
        {
            throw new InvalidOperationException($"only {applied} of {operations} writes were applied");
        }
    }
}
