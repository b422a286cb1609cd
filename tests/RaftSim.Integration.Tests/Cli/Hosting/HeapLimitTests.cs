using System.Net;
using RaftSim.Client;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Cli;

/// <summary>
/// Tests a server whose heap has no room for a second copy of its state, or for several parsed policies. Source:
/// hashicorp/consul#5356.
/// </summary>
[TestGroup(TestGroup.CpuBound)]
[Slow]
public sealed class HeapLimitTests : IDisposable
{
    // A value takes two bytes for each character, so these fill more than half of the heap.
    private const int Variables = 900;
    private const int Characters = 60_000;
    private const int HeapBytes = 192 << 20;

    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    // The second threshold is the default of .NET, with which these values fragment the large object heap.
    [Theory]
    [LongData(Engines.Builtin, 4_000_000)]
    [InlineData(Engines.Builtin, 85_000)]
    [InlineData(Engines.DotNext, 4_000_000)]
    public async Task A_restore_that_does_not_fit_fails_and_the_server_runs_on(string engine, int largeObjectBytes)
    {
        int[] ports = ChildServer.FreePorts(2);
        string address = $"127.0.0.1:{ports[0]}";
        Dictionary<string, string> runtime = new()
        {
            ["DOTNET_GCHeapHardLimit"] = $"{HeapBytes:x}",
            ["DOTNET_GCLOHThreshold"] = $"{largeObjectBytes:x}",
        };
        ServerHost.InitCluster(Path.Combine(_directory.Path, "s1"));
        await using ChildServer server = ChildServer.Start(
            _directory.Path, runtime,
            [
                "server", "--name", "s1", "--engine", engine, "--data-dir", "s1", "--http", address,
                "--rpc", $"127.0.0.1:{ports[1]}", "--request-timeout", "10m", "--formation-delay", "0s",
            ]);
        await server.Out.WaitForAsync("Engine");
        using ClusterClient client = new(new ClusterClientOptions { Address = address, RetryTime = Wait.Timeout });
        Dictionary<string, string> items = new() { ["k"] = new('x', Characters) };
        await Parallel.ForAsync(0, Variables, async (i, token) => await client.PutVariableAsync($"v{i}", items, null, token));
        await InProcess.EndAsync(0, _directory.Path, null, "operator", "snapshot", "save", "-address", address, "own.snap");

        for (int attempt = 0; attempt < 2; attempt++)
        {
            (_, string error) = await InProcess.EndAsync(
                1, _directory.Path, null, "operator", "snapshot", "restore", "-address", address, "own.snap");
            Assert.Matches("heap limit of 192 MiB|OutOfMemory|Insufficient memory", error);
            await client.PutVariableAsync("after", items);
        }

        Assert.Equal(Variables + 1, await client.ListVariablesAsync().CountAsync());
        await server.StopAsync();
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_restore_that_fits_only_the_leader_fails_and_the_followers_run_on(string engine)
    {
        string[] options = ["--request-timeout", "10m"];
        await using ProcessCluster cluster = new(engine);
        await cluster.StartAsync([0], options);
        cluster.Variables["DOTNET_GCHeapHardLimit"] = $"{HeapBytes:x}";
        await cluster.StartAsync([1, 2], options);
        await SaveOversizedStateAsync("large.snap");
        string address = cluster.UrlOf(0);
        string leader = (await cluster.HealthyAsync(0)).Voters[0];
        await InProcess.EndAsync(
            0, _directory.Path, null, "operator", "raft", "transfer-leadership", "-address", address, "-peer-id", leader);

        (_, string error) = await InProcess.EndAsync(
            1, _directory.Path, null, "operator", "snapshot", "restore", "-address", address, "large.snap");
        Assert.Matches("heap limit of 192 MiB|OutOfMemory|Insufficient memory", error);

        // A restart may replay the parts of the aborted restore.
        await cluster.StartAsync([2], options);
        foreach (int server in ProcessCluster.All)
        {
            using ClusterClient client =
                new(new ClusterClientOptions { Address = cluster.UrlOf(server), RetryTime = Wait.Timeout });
            await client.PutVariableAsync("after", new Dictionary<string, string> { ["k"] = "v" }).DefaultTimeout();
            Assert.Equal(1, await client.ListVariablesAsync().CountAsync());
        }
    }

    [Theory]
    [InlineData("", "a=1 ", 260_000, "", "at most 150000 attributes, blocks and list elements")]
    [InlineData("", "a=1 ", 150_000, "", "unknown name \"a\" in the policy")]
    [InlineData("{\"a\":[", "{},", 340_000, "]}", "at most 150000 attributes, blocks and list elements")]
    public async Task Dense_policies_at_the_same_time_are_refused_and_the_server_runs_on(
        string start, string repeated, int count, string end, string rule)
    {
        int[] ports = ChildServer.FreePorts(2);
        string address = $"127.0.0.1:{ports[0]}";
        Dictionary<string, string> runtime = new() { ["DOTNET_GCHeapHardLimit"] = $"{128 << 20:x}" };
        ServerHost.InitCluster(Path.Combine(_directory.Path, "s1"));
        await using ChildServer server = ChildServer.Start(
            _directory.Path, runtime,
            [
                "server", "--name", "s1", "--data-dir", "s1", "--http", address, "--rpc", $"127.0.0.1:{ports[1]}",
                "--request-timeout", "10m", "--formation-delay", "0s", "--acl",
            ]);
        await server.Out.WaitForAsync("Engine");
        const string Manager = Http.Access.GuardedApi.Manager;
        using HttpClient http = new() { BaseAddress = new($"http://{address}/v1/acl/") };
        http.DefaultRequestHeaders.Add("X-Nomad-Token", Manager);
        using HttpResponseMessage first = await http.PutAsJsonAsync("bootstrap", new { BootstrapSecret = Manager });
        first.EnsureSuccessStatusCode();
        string rules = start + string.Concat(Enumerable.Repeat(repeated, count)) + end;

        await Task.WhenAll(Enumerable.Range(0, 6).Select(async _ =>
        {
            using HttpResponseMessage response = await http.PutAsJsonAsync("policy/p", new { Name = "p", Rules = rules });
            Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
            Assert.Contains(rule, await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        }));

        Assert.Equal("[]", (await http.GetStringAsync(new Uri("policies", UriKind.Relative))).Trim());
        await server.StopAsync();
    }

    private async Task SaveOversizedStateAsync(string file)
    {
        await using ServerHost source = TestBed.Single(new VariableStore(), TestBed.NoRequestTimeout);
        await source.StartAsync();
        await using ApiServer api = await ApiServer.StartAsync(source);
        string body = $$$"""{"Items":{"k":"{{{new string('x', Characters)}}}"}}""";
        for (int i = 0; i < 2 * Variables; i++)
        {
            await api.SendAsync("PUT", $"/v1/var/v{i}", body);
        }

        await using FileStream archive = File.Create(Path.Combine(_directory.Path, file));
        await new RaftClient(source).SaveAsync(archive);
    }
}
