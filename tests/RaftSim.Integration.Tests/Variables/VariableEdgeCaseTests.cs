using System.Globalization;
using RaftSim.Grpc;
using RaftSim.Http;
using RaftSim.Integration.Tests.Grpc;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Integration.Tests.Http;
using RaftSim.Integration.Tests.Http.Access;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Variables;
using static RaftSim.Integration.Tests.Http.Access.GuardedApi;

namespace RaftSim.Integration.Tests.Variables;

/// <summary>Tests variables without a leader, after a restore into another cluster, and over gRPC.</summary>
public sealed class VariableEdgeCaseTests
{
    private const string Blue = """{"Items":{"sky":"blue"}}""";
    private const string Settings = "/v1/operator/autopilot/configuration";

    [Theory]
    [InlineData(Engines.Builtin, true)]
    [InlineData(Engines.Builtin, false)]
    [InlineData(Engines.DotNext, true)]
    [InlineData(Engines.DotNext, false)]
    [Slow]
    public async Task A_wait_fails_without_a_leader(string engine, bool isLeader)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: _ => new VariableStore(), configure: TestBed.KeepDeadServers, engine: engine);
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        LocalServer alone = isLeader ? leader : others[0];
        WaitingServer waiting = new(alone);
        await using GuardedApi guarded = await OfAsync(alone);
        await using ApiServer api = await ApiServer.StartAsync(waiting), other = await ApiServer.StartAsync(others[1]);
        await ApiServer.UntilServedAsync(guarded.BootstrapAsync);

        // A follower that is cut off before it has the token would deny it.
        await Wait.UntilAsync(() => guarded.GetAsync("tokens"), static reply => reply.Status is 200);
        Task<Reply> read = api.SendAsync("GET", "/v1/var/a?index=1"), stale = api.SendAsync("GET", "/v1/var/a?index=1&stale");
        Task<Reply> tokens = guarded.GetAsync("tokens?index=999");
        Task watch = new RaftClient(alone).WatchAsync(LogIndex.Zero).AnyAsync().AsTask();
        await Task.WhenAll(waiting.NextWaitAsync(), waiting.NextWaitAsync());

        alone.CutOff();

        AssertEach(
            await Task.WhenAll(read, tokens).DefaultTimeout(),
            static reply => Assert.Equal((500, "No cluster leader"), (reply.Status, reply.Text)));
        Assert.True((await Assert.ThrowsAsync<RaftRequestException>(() => watch.DefaultTimeout())).IsTransient);
        Assert.Equal(200, (await ApiServer.UntilServedAsync(() => other.SendAsync("PUT", "/v1/var/a", Blue))).Status);
        alone.Reconnect();
        Assert.Equal(200, (await stale.DefaultTimeout()).Status);
    }

    // After a restore into a new cluster, every index is above all those of the old one, and check-and-set works with it.
    // A reader that comes from the old cluster learns that it cannot resume from its index.
    [Theory]
    [ClassData(typeof(DefaultEngine))]
    public async Task Indexes_grow_across_clusters(string engine)
    {
        await using ServerHost old = await VariableApiTests.SingleAsync();
        await using GuardedApi before = await OfAsync(old);
        await before.BootstrapAsync();
        await before.PutPolicyAsync("ops");
        (string accessor, _) = await before.NewTokenAsync();
        await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => before.PutAsync("/v1/var/a", Blue)));
        await using MemoryStream archive = new();
        await new RaftClient(old).SaveAsync(archive);
        await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => before.PutAsync("/v1/var/a", Blue)));
        ulong last = IndexOf(await before.GetAsync("/v1/var/a"));
        await using LocalCluster cluster = await TestBed.StartAsync(
            hub: new LoopbackHub { EncodesMessages = true }, stateMachine: _ => new VariableStore(), engine: engine);
        LocalServer follower = (await cluster.StabilizeAsync()).Others[0];
        RaftClient raft = new(follower);

        Assert.Null(await Wait.UntilAsync(
            () => Record.ExceptionAsync(() => raft.RestoreAsync(new MemoryStream(archive.ToArray()))),
            static failure => failure is not RaftRequestException));

        await using GuardedApi api = await OfAsync(follower);
        object update = new { AccessorID = accessor, Type = "client", Policies = (string[])["new"] };
        Reply settings = await GetAsync(Settings);
        Reply[] shown =
        [
            settings, await GetAsync("policy/ops"), await GetAsync("token/" + accessor),
            await PutAsync("token/" + accessor, update), await PutAsync("/v1/var/a", Blue),
        ];
        AssertEach(shown, reply => Assert.True(IndexOf(reply) > last, reply.Text));
        Assert.Equal(TextOf(shown[3], "ModifyIndex"), (await GetAsync("tokens")).Header("X-Nomad-Index"));

        // If the first check-and-set is repeated, it may respond with false. The index shows that it has been applied.
        Assert.Equal(200, (await PutAsync($"{Settings}?cas={IndexOf(settings)}", settings.Text)).Status);
        Assert.True(IndexOf(await GetAsync(Settings)) > IndexOf(settings));
        Assert.Equal("false", (await PutAsync($"{Settings}?cas={IndexOf(settings)}", settings.Text)).Text);
        RaftRequestException lost = await Wait.UntilAsync(
            () => Assert.ThrowsAsync<RaftRequestException>(() => raft.WatchAsync(new(last)).AnyAsync().AsTask()),
            static failure => !failure.IsTransient);
        Assert.Equal(RaftRequestError.EventsLost, lost.Error);

        Task<Reply> GetAsync(string path) => ApiServer.UntilServedAsync(() => api.GetAsync(path));

        Task<Reply> PutAsync(string path, object body) => ApiServer.UntilServedAsync(() => api.PutAsync(path, body));

        static ulong IndexOf(Reply reply) => ulong.Parse(TextOf(reply, "ModifyIndex"), CultureInfo.InvariantCulture);
    }

    // gRPC knows no rules for paths, so only a management token reaches variables there.
    [Fact]
    public async Task Raw_calls_need_a_management_token()
    {
        const string Client = "a-client-with-more-than-16-characters";
        await using ServerHost host = await VariableApiTests.SingleAsync();
        await using GrpcPort port = await GrpcPort.StartAsync(host, options =>
        {
            options.Access.Enabled = true;
            options.Access.Policies["ops"] = """operator { policy = "write" }""";
            options.Access.Tokens.Add(new AccessToken { Secret = Client, Policies = { "ops" } });
            options.Access.Tokens.Add(new AccessToken { Secret = Manager, IsManagement = true });
        });
        await using RemoteServer client = new(port.Url) { Token = Client }, manager = new(port.Url) { Token = Manager };
        QueryRequest query = new(VariableJson.Serializer.ToBytes<VariableQuery>(new ListVariables("")));
        ProposeRequest command = new(VariableJson.Serializer.ToBytes<VariableCommand>(new DeleteVariable("a")));

        foreach (ServerRequest request in (ServerRequest[])[query, command])
        {
            Assert.Equal(ReasonCode.NotPermitted, Assert.IsType<ErrorReply>(await client.RequestAsync(request)).Reason);
        }

        await Assert.ThrowsAsync<RaftRequestException>(() => new RaftClient(client).WatchAsync(default).AnyAsync().AsTask());
        Assert.IsType<QueryReply>(await manager.RequestAsync(query));
    }
}
