using System.Buffers;
using System.Text.Json.Nodes;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Variables;

/// <summary>Tests that a lock undoes no write, whether or not a server still has version 1 of the state machine.</summary>
public sealed class LockUpgradeTests
{
    private const string Mine = """{"Lock":{"ID":"mine","TTL":"1h"}}""";

    [Theory]
    [InlineData(Engines.Builtin, false)]
    [InlineData(Engines.Builtin, true)]
    [InlineData(Engines.DotNext, false)]
    [InlineData(Engines.DotNext, true)]
    public async Task A_lock_undoes_no_write(string engine, bool hasOldServer)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: name => hasOldServer && name is "s1" ? new Version1() : new VariableStore(),
            configure: TestBed.KeepDeadServers, engine: engine);
        (LocalServer leader, LocalServer[] followers) = await cluster.StabilizeAsync();
        InterposedServer interposed = new(followers.Append(leader).First(static server => server.Name is not "s1"));
        await using ApiServer locker = await ApiServer.StartAsync(interposed);
        await using ApiServer writer = await ApiServer.StartAsync(leader);
        await Wait.UntilAsync(() => WriteAsync("ready"), static reply => reply.Status is 200);

        // Another client writes to a new variable just before each of the commands that one acquisition may need.
        for (int step = 1; step <= 3; step++)
        {
            string path = $"new/{step}";
            string? acknowledged = null;
            int started = 0;
            interposed.BeforeCommand = async () =>
            {
                if (++started == step && (await WriteAsync(path)).Status is 200)
                {
                    acknowledged = """{"k":"v"}""";
                }
            };

            Assert.Equal(200, (await locker.SendAsync("PUT", $"/v1/var/{path}?lock-acquire", Mine)).Status);

            JsonNode stored = await ReadAsync(path);
            Assert.Equal((acknowledged, "1h0m0s"), (stored["Items"]?.ToJsonString(), (string?)stored["Lock"]!["TTL"]));
            Assert.Equal(hasOldServer, started > 1);
        }

        // A holder's write arrives again after the next one, and after the release.
        interposed.BeforeCommand = static () => Task.CompletedTask;
        string first = await HolderUrlAsync();
        const string Late = """{"Items":{"k":"late"},"Lock":{"ID":"mine","TTL":"1h"}}""";
        Assert.Equal(200, (await locker.SendAsync("PUT", first, Late)).Status);
        Assert.Equal(200, (await locker.SendAsync("PUT", await HolderUrlAsync(), Mine)).Status);
        Assert.Equal(409, (await locker.SendAsync("PUT", first, Late)).Status);
        string last = await HolderUrlAsync();
        Assert.Equal(200, (await locker.SendAsync("PUT", "/v1/var/new/1?lock-release", Mine)).Status);
        Assert.Equal(409, (await locker.SendAsync("PUT", last, Late)).Status);
        JsonNode released = await ReadAsync("new/1");
        Assert.Equal((null, null), (released["Items"], released["Lock"]));

        Task<Reply> WriteAsync(string path) => writer.SendAsync("PUT", $"/v1/var/{path}", """{"Items":{"k":"v"}}""");

        async Task<JsonNode> ReadAsync(string path) => JsonNode.Parse((await writer.SendAsync("GET", $"/v1/var/{path}")).Text)!;

        async Task<string> HolderUrlAsync() =>
            $"/v1/var/new/1?lock-acquire&keep-items=false&lock-cas={(await ReadAsync("new/1"))["ModifyIndex"]}";
    }

    private sealed class InterposedServer(IOperator server) : IOperator
    {
        public string Name => server.Name;

        public string Region => server.Region;

        public Func<Task> BeforeCommand { get; set; } = static () => Task.CompletedTask;

        public async Task<ServerReply> RequestAsync(ServerRequest request, CancellationToken cancellationToken = default)
        {
            await (request is ProposeRequest ? BeforeCommand() : Task.CompletedTask);
            return await server.RequestAsync(request, cancellationToken);
        }
    }

    // Its server stops at a command that requires version 2.
    private sealed class Version1 : IStateMachine
    {
        private readonly IStateMachine _store = new VariableStore();

        public string SnapshotName => _store.SnapshotName;

        public int CodeVersion => 1;

        public bool IsAddedLater => true;

        public void Apply(in AppliedEntry entry, IBufferWriter<byte> result) => _store.Apply(entry, result);

        public void Query(ReadOnlyMemory<byte> query, IBufferWriter<byte> result) => _store.Query(query, result);

        public ISnapshotSource? Capture() => _store.Capture();

        public ISnapshotSink BeginRestore() => _store.BeginRestore();
    }
}
