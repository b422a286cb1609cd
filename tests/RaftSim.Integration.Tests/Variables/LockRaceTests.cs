using System.Text.Json.Nodes;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Variables;

namespace RaftSim.Integration.Tests.Variables;

/// <summary>Tests that a lock undoes no write of another client, or a later one of its holder.</summary>
public sealed class LockRaceTests
{
    private const string Mine = """{"Lock":{"ID":"mine","TTL":"1h"}}""";

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_lock_undoes_no_write(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: _ => new VariableStore(), configure: TestBed.KeepDeadServers, engine: engine);
        (LocalServer leader, LocalServer[] followers) = await cluster.StabilizeAsync();
        InterposedServer interposed = new(followers[0]);
        await using ApiServer locker = await ApiServer.StartAsync(interposed);
        await using ApiServer writer = await ApiServer.StartAsync(leader);
        await Wait.UntilAsync(() => WriteAsync("ready"), static reply => reply.Status is 200);

        // Another client writes to a new variable just before the command of the acquisition.
        interposed.BeforeCommand = async () => Assert.Equal(200, (await WriteAsync("new/1")).Status);
        Assert.Equal(200, (await locker.SendAsync("PUT", "/v1/var/new/1?lock-acquire", Mine)).Status);
        JsonNode stored = await ReadAsync("new/1");
        Assert.Equal(("""{"k":"v"}""", "1h0m0s"), (stored["Items"]?.ToJsonString(), (string?)stored["Lock"]!["TTL"]));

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
}
