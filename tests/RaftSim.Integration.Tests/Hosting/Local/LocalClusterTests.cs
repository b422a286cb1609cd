using RaftSim.Autopilot;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests whole clusters in one process.</summary>
[Vetted]
public sealed class LocalClusterTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_follower_forwards_to_the_leader_and_brings_back_the_answer(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(hub: new LoopbackHub { EncodesMessages = true },
            stateMachine: _ => new SumMachine(), engine: engine);
        (_, LocalServer[] followers) = await cluster.StabilizeAsync();
        ClientSession session = await TestBed.OpenSessionAsync(followers[0]);

        Assert.Equal(5, SumMachine.SumOf(await session.ProposeAsync(SumMachine.Add(5).Payload).DefaultTimeout()));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task When_the_leader_is_killed_the_others_elect_a_new_one(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(hub: new LoopbackHub(),
            stateMachine: _ => new SumMachine(), engine: engine);
        (LocalServer first, _) = await cluster.StabilizeAsync();
        Term term = first.Status.Term;
        await TestBed.AddAsync(first, times: 1);

        await first.KillAsync().DefaultTimeout();

        LocalServer second = await cluster.WaitForLeaderAsync().DefaultTimeout();
        Assert.NotSame(first, second);
        Assert.True(second.Status.Term > term);
        await TestBed.AddAsync(second, times: 1);
        Assert.Equal(2, await TestBed.SumAsync(second));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_query_sees_what_was_answered_before(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(hub: new LoopbackHub { EncodesMessages = true },
            stateMachine: _ => new SumMachine(), engine: engine);
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        for (int i = 1; i <= 3; i++)
        {
            LogIndex added = await TestBed.AddAsync(leader, times: 1);
            QueryReply result = await TestBed.ReplyAsync<QueryReply>(cluster.Servers[i - 1], new QueryRequest(new byte[1]));
            Assert.Equal(i, SumMachine.SumOf(result));
            Assert.True(result.Index >= added);
        }

        ErrorReply failure = Assert.IsType<ErrorReply>(await Wait.UntilAsync(
            () => others[0].RequestAsync(new QueryRequest(default)),
            static reply => reply is not ErrorReply { Kind: ServerErrorKind.NoLeader }));
        Assert.Equal(
            (ServerErrorKind.Refused, "the state machine failed the query: the query is empty"), (failure.Kind, failure.Text));

        await cluster.StabilizeAsync();
        await Task.WhenAll(others.Select(server => server.KillAsync())).DefaultTimeout();
        Assert.Equal(3, await TestBed.SumAsync(leader, stale: true));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task Leadership_moves_to_the_named_server(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(
            hub: new LoopbackHub { EncodesMessages = true }, engine: engine);
        using LeaderHistory elections = new(cluster);
        LocalServer target = null!;

        // A transfer fails if another election comes first.
        TransferLeadershipReply moved = await Wait.ForAsync(async () =>
        {
            (_, LocalServer[] others) = await cluster.StabilizeAsync();
            return await MoveAsync(others[1], target = others[0]) is { } reply && reply.From != reply.To ? reply : null;
        });

        Assert.Equal(target.Status.Id, moved.To);
        await Wait.UntilAsync(() => elections.Leaders.Zip(elections.Leaders.Skip(1)).Contains((moved.From, moved.To)));
        await Wait.UntilAsync(async () => await MoveAsync(target, target) is { } again
            && (again.From, again.To, cluster.Leader) == (moved.To, moved.To, target));

        static async Task<TransferLeadershipReply?> MoveAsync(LocalServer through, LocalServer to) =>
            await through.RequestAsync(new TransferLeadershipRequest(to.Status.Id.Value, null)) as TransferLeadershipReply;
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_killed_server_is_pruned_and_when_it_returns_it_is_promoted_again(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(hub: new LoopbackHub(), engine: engine);
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        AutopilotState whole = await TestBed.HealthAsync(leader, state => state is { Healthy: true, Voters.Count: 3 });
        Assert.Equal(1, whole.FailureTolerance);
        using LeaderHistory elections = new(cluster);
        LocalServer victim = others[0];
        ServerId id = victim.Status.Id;

        await victim.KillAsync().DefaultTimeout();
        AutopilotState pruned = await TestBed.HealthAsync(leader, state => state is { Healthy: true, Servers.Count: 2 });
        Assert.Equal(0, pruned.FailureTolerance);

        await victim.StartAsync().DefaultTimeout();
        AutopilotState healed = await TestBed.HealthAsync(leader, state => state is { Healthy: true, Voters.Count: 3 });
        Assert.Equal(1, healed.FailureTolerance);
        Assert.Contains(id, healed.Voters);

        // DotNext's elections follow the real clock.
        Assert.True(engine is Engines.DotNext || elections.Leaders is [_], "the leader has changed");
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task After_a_restart_of_all_servers_the_configuration_and_its_indexes_are_as_before(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(hub: new LoopbackHub(), engine: engine);
        LocalServer any = cluster.Servers[0];
        GetAutopilotConfigRequest get = new(Stale: false);
        AutopilotConfig initial = (await TestBed.ReplyAsync<AutopilotConfigReply>(any, get)).Config;
        SetAutopilotConfigRequest set = new(initial with { MaxTrailingLogs = 4_711 }, null);
        Assert.True((await TestBed.ReplyAsync<SetAutopilotConfigReply>(any, set)).Applied);

        // Every server must apply the change first, or it would treat it as new after the restart.
        await cluster.StabilizeAsync();
        AutopilotConfigReply before = await TestBed.ReplyAsync<AutopilotConfigReply>(any, get);

        await Task.WhenAll(cluster.Servers.Select(server => server.KillAsync())).DefaultTimeout();
        Assert.Null(cluster.Leader);
        int earlier = TestReport.Current.Events.Count();
        await Task.WhenAll(cluster.Servers.Select(server => server.StartAsync())).DefaultTimeout();

        await cluster.StabilizeAsync();
        AutopilotConfigReply after = await TestBed.ReplyAsync<AutopilotConfigReply>(cluster.Servers[1], get);
        Assert.Equal(before, after);
        Assert.Equal(4_711ul, after.Config.MaxTrailingLogs);

        // A stop delivers the remaining events.
        await cluster.DisposeAsync();
        ServerEventKind[] raised = [.. TestReport.Current.Events.Skip(earlier).Select(static one => one.Event.Kind)];
        Assert.Contains(ServerEventKind.RoleChanged, raised);
        Assert.DoesNotContain(ServerEventKind.AutopilotConfigChanged, raised);
    }

    // A directory of another cluster, at the address of a server that is down, is refused: no server is removed for it, and
    // it is not admitted.
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_server_of_another_cluster_is_not_admitted(string engine)
    {
        using TempDirectory directory = new();
        string own = Path.Combine(directory.Path, "own");
        string foreign = Path.Combine(directory.Path, "foreign");
        LoopbackHub hub = new();
        await using (LocalCluster other = await TestBed.StartAsync(directory: foreign, hub: hub, engine: engine))
        {
            await other.StabilizeAsync();
        }

        await using LocalCluster cluster = await TestBed.StartAsync(directory: own, hub: hub, engine: engine);
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();
        LocalServer victim = others[0];
        int earlier = TestReport.Current.Events.Count();

        await victim.KillAsync().DefaultTimeout();
        Directory.Delete(Path.Combine(own, victim.Name), recursive: true);
        Directory.Move(Path.Combine(foreign, victim.Name), Path.Combine(own, victim.Name));
        await victim.StartAsync().DefaultTimeout();

        // The dead server is pruned as usual, while the foreign server keeps trying to join.
        await Wait.ForEventAsync(one => one.Event.Code is (EventAction.AddServer, EventPhase.Refused, ReasonCode.OtherCluster));
        await TestBed.HealthAsync(leader, static state => state.Servers.Count == 2);
        Assert.DoesNotContain(TestReport.Current.Events.Skip(earlier), one => one.Event.Subject == victim.Status.Id
            && one.Event.Code is (EventAction.AddServer or EventAction.ReplaceServer, EventPhase.Issued, _));
    }

    [Fact]
    public async Task A_running_server_cannot_be_started()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(servers: 1, hub: new LoopbackHub());

        await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.Servers[0].StartAsync());
        await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.StartAsync());
    }

    [Theory]
    [InlineData(0)]
    [InlineData(10)]
    public void A_cluster_has_one_to_nine_servers(int servers)
    {
        ArgumentException wrong = Assert.ThrowsAny<ArgumentException>(
            () => new LocalCluster(new LocalClusterOptions { Servers = servers }));

        Assert.Contains($"Servers {servers}: must be 1 to 9", wrong.Message, StringComparison.Ordinal);
    }
}
