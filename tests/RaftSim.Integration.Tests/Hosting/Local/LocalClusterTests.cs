using System.Collections.Concurrent;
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
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        LocalServer follower = cluster.Servers.First(server => server != leader);

        ServerReply reply = await follower.RequestAsync(SumMachine.Add(5)).DefaultTimeout();

        Assert.Equal(5, SumMachine.SumOf(reply));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task When_the_leader_is_killed_the_others_elect_a_new_one(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(hub: new LoopbackHub(),
            stateMachine: _ => new SumMachine(), engine: engine);
        LocalServer first = await cluster.WaitForLeaderAsync().DefaultTimeout();
        Term term = first.Status.Term;
        Assert.Equal(1, SumMachine.SumOf(await first.RequestAsync(SumMachine.Add(1)).DefaultTimeout()));

        await first.KillAsync().DefaultTimeout();

        LocalServer second = await Wait.ForAsync(() => Task.FromResult(cluster.Leader));
        Assert.NotSame(first, second);
        Assert.True(second.Status.Term > term);
        Assert.Equal(2, SumMachine.SumOf(await second.RequestAsync(SumMachine.Add(1)).DefaultTimeout()));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_query_sees_what_was_answered_before(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(hub: new LoopbackHub { EncodesMessages = true },
            stateMachine: _ => new SumMachine(), engine: engine);
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        byte[] question = [1];
        for (int i = 1; i <= 3; i++)
        {
            LocalServer asked = cluster.Servers[i - 1];
            CommandReply added = Assert.IsType<CommandReply>(
                await leader.RequestAsync(SumMachine.Add(i)).DefaultTimeout());
            QueryReply result = Assert.IsType<QueryReply>(
                await asked.RequestAsync(new QueryRequest(question)).DefaultTimeout());
            Assert.Equal(i * (i + 1) / 2, SumMachine.SumOf(result));
            Assert.True(result.Index >= added.Index);
        }

        ErrorReply failure = Assert.IsType<ErrorReply>(
            await cluster.Servers[2].RequestAsync(new QueryRequest(default)).DefaultTimeout());
        Assert.Equal(
            (ServerErrorKind.Refused, "the state machine failed the query: the query is empty"), (failure.Kind, failure.Text));

        await Task.WhenAll(cluster.Servers.Where(server => server != leader).Select(server => server.KillAsync()))
            .DefaultTimeout();
        Assert.Equal(6, SumMachine.SumOf(Assert.IsType<QueryReply>(await leader
            .RequestAsync(new QueryRequest(question, Stale: true)).DefaultTimeout())));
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
        await Wait.UntilAsync(
            () => elections.Leaders.Zip(elections.Leaders.Skip(1)).Contains((moved.From, moved.To)));
        await Wait.ForAsync(async () => await MoveAsync(target, target) is { } again
            && (again.From, again.To, cluster.Leader) == (moved.To, moved.To, target) ? again : null);

        static async Task<TransferLeadershipReply?> MoveAsync(LocalServer through, LocalServer to) =>
            await through.RequestAsync(new TransferLeadershipRequest(to.Status.Id.Value, null)) as TransferLeadershipReply;
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_killed_server_is_pruned_and_when_it_returns_it_is_promoted_again(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(hub: new LoopbackHub(), engine: engine);
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        AutopilotState whole = await TestBed.HealthAsync(leader, state => state is { Healthy: true, Voters.Count: 3 });
        Assert.Equal(1, whole.FailureTolerance);
        using LeaderHistory elections = new(cluster);
        LocalServer victim = cluster.Servers.First(server => server != cluster.Leader);
        ServerId id = victim.Status.Id;

        await victim.KillAsync().DefaultTimeout();
        LocalServer witness = cluster.Servers.First(server => server.IsRunning);
        AutopilotState pruned = await TestBed.HealthAsync(
            witness, state => state is { Healthy: true, Servers.Count: 2 });
        Assert.Equal(0, pruned.FailureTolerance);

        await victim.StartAsync().DefaultTimeout();
        AutopilotState healed = await TestBed.HealthAsync(
            witness, state => state is { Healthy: true, Voters.Count: 3 });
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
        AutopilotConfigReply written = await Wait.ForAsync(async () =>
            await any.RequestAsync(new GetAutopilotConfigRequest(Stale: false)) as AutopilotConfigReply);
        SetAutopilotConfigRequest set = new(written.Config with { MaxTrailingLogs = 4_711 }, null);
        Assert.True(Assert.IsType<SetAutopilotConfigReply>(await any.RequestAsync(set)).Applied);
        ServerReply before = await any.RequestAsync(new GetAutopilotConfigRequest(Stale: false));

        // Every server must apply the change first, or it would treat it as new after the restart.
        foreach (LocalServer server in cluster.Servers)
        {
            await Wait.ForAsync(async () =>
                await server.RequestAsync(new GetAutopilotConfigRequest(Stale: true)) is AutopilotConfigReply known
                    && known.Config == set.Config ? known : null);
        }

        await Task.WhenAll(cluster.Servers.Select(server => server.KillAsync())).DefaultTimeout();
        Assert.Null(cluster.Leader);
        ConcurrentQueue<ServerEventKind> told = new();
        using IDisposable subscription = cluster.Subscribe((_, raised) => told.Enqueue(raised.Kind));
        await Task.WhenAll(cluster.Servers.Select(server => server.StartAsync())).DefaultTimeout();

        AutopilotConfigReply after = await Wait.ForAsync(async () =>
            await cluster.Servers[1].RequestAsync(new GetAutopilotConfigRequest(Stale: false)) as AutopilotConfigReply);
        Assert.Equal(before, after);
        Assert.Equal(4_711ul, after.Config.MaxTrailingLogs);
        await Wait.UntilAsync(() => told.Contains(ServerEventKind.RoleChanged));
        Assert.DoesNotContain(ServerEventKind.AutopilotConfigChanged, told);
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
            await TestBed.HealthAsync(other.Servers[0], state => state is { Healthy: true, Voters.Count: 3 });

            // A healthy built-in follower may have its log only in memory. The target of a transfer has it on disk.
            if (engine is Engines.Builtin)
            {
                await TestBed.LeadAsync(other, other.Servers[1]);
            }
        }

        await using LocalCluster cluster = await TestBed.StartAsync(directory: own, hub: hub, engine: engine);
        await TestBed.HealthAsync(cluster.Servers[0], state => state is { Healthy: true, Voters.Count: 3 });
        LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
        LocalServer victim = cluster.Servers.First(server => server != leader);
        ConcurrentQueue<string> told = new();
        using IDisposable subscription = cluster.Subscribe((_, raised) => told.Enqueue($"{raised.Kind}: {raised.Text}"));

        await victim.KillAsync().DefaultTimeout();
        Directory.Delete(Path.Combine(own, victim.Name), recursive: true);
        Directory.Move(Path.Combine(foreign, victim.Name), Path.Combine(own, victim.Name));
        await victim.StartAsync().DefaultTimeout();

        // The dead server is pruned as usual, while the foreign server keeps trying to join.
        await TestBed.HealthAsync(leader, state => state.Servers.Count == 2
            && told.Any(text => text.StartsWith("Refused", StringComparison.Ordinal)
                && text.Contains("is not admitted", StringComparison.Ordinal)));
        Assert.DoesNotContain(told, text => text.Contains("with another data directory", StringComparison.Ordinal));
        Assert.DoesNotContain(told, text => text.Contains("added as a non-voter", StringComparison.Ordinal));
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
