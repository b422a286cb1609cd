using System.Buffers;
using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Builder;
using RaftSim.Client;
using RaftSim.Http;
using RaftSim.Integration.Tests.Cli;
using RaftSim.Integration.Tests.Grpc;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests that no route gives a linearizable result of a diverged server, and that clients move on.</summary>
public sealed class DivergedServerTests
{
    private const string Cause = "has diverged: its state differs from that of the majority";

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    [Slow]
    public async Task The_library_and_grpc_refuse_across_a_restart_until_a_restore(string engine)
    {
        using TempDirectory directory = new();
        ConcurrentDictionary<string, DivergingMachine> machines = new(StringComparer.Ordinal);

        // The results have the count. Each new instance of a server keeps the drift of the last one.
        ConcurrentDictionary<string, long> drifts = new(StringComparer.Ordinal);
        await using LocalCluster cluster =
            await TestBed.StartAsync(3, directory.Path, null, Create, TestBed.KeepDeadServers, engine);
        await cluster.StabilizeAsync();
        LocalServer wrong = cluster.Servers.Single(static server => server.Status.Role == RaftRole.Leader);
        LocalServer right = cluster.Servers.First(server => server != wrong);
        await using ClientSession session = await ClientSession.OpenAsync([wrong, right]).DefaultTimeout();
        drifts[wrong.Name] = 100;
        machines[wrong.Name].Drift(100);
        await session.ApplyAsync(default).DefaultTimeout();
        await Wait.UntilAsync(() => wrong.Status.Divergence.IsDetected);

        await using GrpcPort port = await GrpcPort.StartAsync(wrong);
        await RequireRefusalsAsync(new(wrong));
        await RequireRefusalsAsync(new(port.Remote));
        Assert.Equal(2, BitConverter.ToInt64((await session.ApplyAsync(default).DefaultTimeout()).Span));

        await wrong.StopAsync().DefaultTimeout();
        await wrong.StartAsync().DefaultTimeout();
        await RequireRefusalsAsync(new(wrong));

        await using MemoryStream archive = new();
        await new RaftClient(right).SaveAsync(archive, stale: true).DefaultTimeout();
        await new RaftClient(wrong).RestoreAsync(archive).DefaultTimeout();
        await Wait.UntilAsync(() => !wrong.Status.Divergence.IsDetected);
        await new RaftClient(wrong).QueryAsync(default).DefaultTimeout();

        DivergingMachine Create(string name)
        {
            machines[name] = new(hasChecksum: false);
            machines[name].Drift(drifts.GetValueOrDefault(name));
            return machines[name];
        }
    }

    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task Variables_and_locks_are_refused_and_a_client_uses_its_next_address(string engine)
    {
        ConcurrentDictionary<string, DriftingVariables> machines = new(StringComparer.Ordinal);
        using TempDirectory directory = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            3, directory.Path, null, name => machines[name] = new(), TestBed.KeepDeadServers, engine);
        await cluster.StabilizeAsync();
        LocalServer wrong = cluster.Servers.First(static server => server.Status.Role != RaftRole.Leader);
        await using WebApplication wrongApi = await ServeAsync(wrong);
        await using WebApplication rightApi = await ServeAsync(cluster.Servers.First(server => server != wrong));
        string url = wrongApi.Urls.Single();
        ClusterClientOptions both = new() { Address = $"{url},{rightApi.Urls.Single()}" };
        Dictionary<string, string> items = new(StringComparer.Ordinal) { ["k"] = "v" };
        using ClusterClient writer = new(both);
        ulong index = (await writer.PutVariableAsync("a", items)).ModifyIndex;

        Task<(HttpStatusCode, string)> blocked = TestWeb.SendAsync("GET", $"{url}/v1/var/a?index={index}");
        machines[wrong.Name].Drift();
        await Wait.UntilAsync(() => wrong.Status.Divergence.IsDetected);

        (HttpStatusCode Status, string Text)[] responses = await Task.WhenAll(
            blocked,
            TestWeb.SendAsync("GET", $"{url}/v1/var/a"),
            TestWeb.SendAsync("GET", $"{url}/v1/vars"),
            TestWeb.SendAsync("PUT", $"{url}/v1/var/a", """{"Items":{"k":"w"}}"""),
            TestWeb.SendAsync("PUT", $"{url}/v1/var/b?lock-acquire", """{"Lock":{"TTL":"15s"}}"""),
            TestWeb.SendAsync("DELETE", $"{url}/v1/var/a"));
        AssertEach(responses, static response =>
            Assert.Matches($"^500 Not ready to serve: .*{Cause}", $"{(int)response.Status} {response.Text}"));
        Assert.Contains("\"v\"", await TestWeb.RequireAsync("GET", $"{url}/v1/var/a?stale"), StringComparison.Ordinal);
        await TestWeb.RequireAsync("GET", $"{url}/v1/operator/raft/configuration");

        using ClusterClient reader = new(both);
        Assert.Equal(index, (await reader.GetVariableAsync("a"))?.ModifyIndex);
        Assert.True((await writer.PutVariableAsync("c", items)).ModifyIndex > index);
    }

    private static async Task<WebApplication> ServeAsync(LocalServer server)
    {
        WebApplication api = OperatorWebHost.Create(server, "127.0.0.1:0");
        api.MapVariables(server);
        await api.StartAsync();
        return api;
    }

    private static async Task RequireRefusalsAsync(RaftClient raft)
    {
        Task[] calls = [raft.ApplyAsync(default), raft.QueryAsync(default), raft.WatchAsync(LogIndex.Zero).FirstAsync().AsTask()];
        foreach (Task call in calls)
        {
            RaftRequestException refusal = await Assert.ThrowsAsync<RaftRequestException>(() => call.DefaultTimeout());
            Assert.Equal(RaftRequestError.Unavailable, refusal.Error);
            Assert.Contains(Cause, refusal.Message, StringComparison.Ordinal);
        }

        await raft.QueryStaleAsync(default).DefaultTimeout();
    }

    private sealed class DriftingVariables : IStateMachine
    {
        private readonly IStateMachine _store = new VariableStore();
        private volatile uint _drift;

        public int CodeVersion => _store.CodeVersion;

        public void Drift() => _drift = 1;

        public void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => _store.Apply(entry, result);

        public void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) => _store.Query(query, result);

        public ulong? GetStateChecksum() => _store.GetStateChecksum() ^ _drift;

        public ISnapshotSource? Capture() => _store.Capture();

        public ISnapshotSink BeginRestore() => _store.BeginRestore();
    }
}
