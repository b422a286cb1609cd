using Grpc.Core;
using Microsoft.AspNetCore.Http;
using RaftSim.Grpc;
using RaftSim.Http.Access;
using RaftSim.Integration.Tests.Grpc;
using RaftSim.Integration.Tests.Hosting;
using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;
using static RaftSim.Integration.Tests.Http.Access.GuardedApi;

namespace RaftSim.Integration.Tests.Http.Access;

/// <summary>Tests that access control is right on servers that do not lead.</summary>
public sealed class FollowerAccessTests
{
    // A policy of 960 KB is stored, a larger one is refused in one line, and the servers go on, whichever is asked.
    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task A_large_policy_is_stored_or_refused(string engine)
    {
        await using LocalCluster cluster = await StartAsync(engine);
        string rules = string.Concat(Enumerable.Repeat("namespace \"a\" { policy = \"read\" }", 26_000));
        string tooLarge = GuardedApi.Reads.PadRight(1_048_545);
        foreach (LocalServer server in cluster.Servers)
        {
            await using GuardedApi api = await OfAsync(server);
            Assert.Equal(200, (await ApiServer.UntilServedAsync(() => api.PutPolicyAsync("big", rules))).Status);
            Assert.Equal(rules, TextOf(await ApiServer.UntilServedAsync(() => api.GetAsync("policy/big")), "Rules"));

            Reply refused = await ApiServer.UntilServedAsync(() => api.PutPolicyAsync("big", tooLarge));
            Assert.Equal(413, refused.Status);
            Assert.StartsWith("not written: ", refused.Text, StringComparison.Ordinal);
        }
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Slow]
    public async Task A_server_that_is_cut_off_knows_its_tokens(string engine)
    {
        await using LocalCluster cluster = await StartAsync(engine);
        await cluster.StabilizeAsync();

        cluster.Servers.ToList().ForEach(static server => server.CutOff());
        await Task.WhenAll(cluster.Servers.Select(async server =>
        {
            await using GuardedApi api = await OfAsync(server);
            Assert.Equal(200, (await api.GetAsync("/ui/state")).Status);
            Assert.Equal(403, (await api.GetAsync("/ui/state", "unknown")).Status);
            Assert.Equal(200, (await api.GetAsync("tokens?stale")).Status);
        }));
    }

    // The web UI asks for its own token first, which must work for a token of the settings.
    [Fact]
    public async Task A_server_that_replays_its_log_lists_no_tokens_but_returns_the_clients_own()
    {
        await using LocalCluster cluster = await StartAsync(Engines.Builtin);
        (LocalServer leader, _) = await cluster.StabilizeAsync();
        ErrorReply replaying = new(ServerErrorKind.NoLeader, "Not ready to serve: s1") { Reason = ReasonCode.Unavailable };
        await using GuardedApi api = await OfAsync(
            new WatchedServer(leader, (request, reply) => request is GetRecordsRequest { Stale: true } ? replaying : reply));

        Reply list = await api.GetAsync("tokens?stale");

        Assert.Equal((500, replaying.Text), (list.Status, list.Text));
        Assert.Equal(200, (await api.GetAsync("token/self?stale")).Status);
        await api.PutPolicyAsync("ops");
        Assert.NotEmpty((await api.NewTokenAsync()).Secret);
    }

    [Fact]
    [Vetted]
    public async Task A_follower_that_lags_asks_its_leader()
    {
        await using LocalCluster cluster = await StartAsync(Engines.Builtin);
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        await using GuardedApi first = await OfAsync(leader);
        await using GuardedApi lagging = await OfAsync(new WatchedServer(
            others[0],
            (request, reply) => request is GetRecordsRequest { Stale: true } ? new RecordsReply(LogIndex.Zero, null) : reply));
        await first.PutPolicyAsync("ops", "operator { policy = \"write\" }");
        await lagging.GetAsync("token/self");

        (string accessor, string secret) = await first.NewTokenAsync();
        Assert.Equal(200, (await lagging.GetAsync("/v1/operator/autopilot/configuration", secret)).Status);

        await first.SendAsync("DELETE", "token/" + accessor);
        Assert.Equal(403, (await lagging.SendAsync("PUT", "/v1/operator/autopilot/configuration", secret, "{}")).Status);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Vetted]
    public async Task A_deleted_token_writes_nothing_over_grpc_through_a_follower_that_lags(bool isPipeline)
    {
        await using LocalCluster cluster = await StartAsync(Engines.Builtin);
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        await using GuardedApi first = await OfAsync(leader);
        WatchedServer lagging = new(
            others[0],
            (request, reply) => request is GetRecordsRequest { Stale: true } ? new RecordsReply(LogIndex.Zero, null) : reply);
        await using GrpcPort port = await GrpcPort.StartAsync(lagging, static options => options.Access.Enabled = true);
        await first.PutPolicyAsync("ops", "operator { policy = \"write\" }");
        (string accessor, string secret) = await first.NewTokenAsync();
        await using RemoteServer remote = new(port.Url) { Token = secret };
        Assert.True(await IsAllowedAsync());

        await first.SendAsync("DELETE", "token/" + accessor);

        Assert.False(await IsAllowedAsync());

        async Task<bool> IsAllowedAsync() => isPipeline
            ? await remote.RequestAsync(new OpenSessionRequest(default)).DefaultTimeout()
                is not ErrorReply { Reason: ReasonCode.NotPermitted }
            : await Record.ExceptionAsync(() => port.Client.OpenSessionAsync(new(), GrpcPort.TokenOf(secret)).ResponseAsync)
                is not RpcException { StatusCode: StatusCode.PermissionDenied };
    }

    [Fact]
    public async Task A_stalled_leader_that_was_replaced_asks_its_successor()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(configure: TestBed.KeepDeadServers);
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        ServerHost stalled = leader.Host!;
        await using GuardedApi first = await OfAsync(stalled), second = await OfAsync(others[0]);
        await first.BootstrapAsync();
        await first.PutPolicyAsync("ops", "operator { policy = \"write\" }");
        (string accessor, string secret) = await first.NewTokenAsync();
        AccessControl access = new(new() { Enabled = true }, TimeProvider.System);
        DefaultHttpContext write = new() { Request = { Headers = { ["X-Nomad-Token"] = secret } } };
        Assert.True(await MayWriteAsync());

        await stalled.PauseAsync();
        await Wait.UntilAsync(() => stalled.IsStalled && others.Any(static one => one.Status.Role == RaftRole.Leader));
        await ApiServer.UntilServedAsync(() => second.SendAsync("DELETE", "token/" + accessor));
        Task<bool> mayWrite = MayWriteAsync();
        stalled.Resume();

        Assert.False(await mayWrite.DefaultTimeout());

        async Task<bool> MayWriteAsync() =>
            (await access.GetPermissionsAsync(write, stalled, AclPermissions.OperatorWrite, isWrite: true))
                .HasFlag(AclPermissions.OperatorWrite);
    }

    // A deleted token reads nothing from a follower whose state machine holds up the log.
    [Fact]
    public async Task A_slow_state_machine_keeps_no_token_valid()
    {
        using Gate apply = new();
        await using LocalCluster cluster = await TestBed.StartAsync(
            stateMachine: name => new StubStateMachine { OnApply = name is "s3" ? (_, _) => apply.Pass() : null },
            configure: static options => options.LogMemoryBytes = 1 << 20);
        LocalServer leader = cluster.Servers[0];
        LocalServer slow = cluster.Servers[2];
        await TestBed.LeadAsync(cluster, leader);
        await using GuardedApi first = await OfAsync(leader), behind = await OfAsync(slow);
        await first.BootstrapAsync();
        await first.PutPolicyAsync("ops");
        (string accessor, string secret) = await first.NewTokenAsync();
        Assert.Equal(200, (await behind.GetAsync("/v1/operator/autopilot/configuration", secret)).Status);
        await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => leader.RequestAsync(new ProposeRequest(new byte[100_000]))));

        await first.SendAsync("DELETE", "token/" + accessor);
        await Wait.UntilAsync(() => slow.Status.Commit >= leader.Status.Commit);

        Reply reply = await behind.GetAsync("/v1/operator/autopilot/configuration", secret);
        apply.Open();
        Assert.Equal(403, reply.Status);
    }

    // A server that has lost its leader before it has applied its own log accepts no token of its snapshot.
    [Fact]
    public async Task A_server_that_has_not_applied_its_log_knows_no_token()
    {
        await using LocalCluster cluster = await StartAsync(Engines.Builtin);
        (LocalServer leader, _) = await cluster.StabilizeAsync();
        await using GuardedApi restarted = await OfAsync(new WatchedServer(leader, (request, reply) => (request, reply) switch
        {
            (GetRecordsRequest { Stale: false }, _) => new ErrorReply(ServerErrorKind.NoLeader, "No cluster leader"),
            (_, AgentReply agent) =>
                agent with { Status = agent.Status with { Applied = new(1) }, RecoveredThrough = agent.Status.LastIndex },
            _ => reply,
        }));
        Reply reply = await restarted.GetAsync("/v1/agent/self");
        Assert.Equal((500, "No cluster leader"), (reply.Status, reply.Text));
    }

    private static async Task<LocalCluster> StartAsync(string engine)
    {
        LocalCluster cluster = await TestBed.StartAsync(engine: engine);
        await using GuardedApi api = await OfAsync(await cluster.WaitForLeaderAsync().DefaultTimeout());
        await ApiServer.UntilServedAsync(api.BootstrapAsync);
        return cluster;
    }
}
