using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests servers of a local cluster that are paused, isolated or added, over TCP.</summary>
public sealed class LocalFaultTests
{
    [Theory]
    [InlineData(Engines.Builtin, true)]
    [InlineData(Engines.Builtin, false)]
    [InlineData(Engines.DotNext, true)]
    [InlineData(Engines.DotNext, false)]
    public async Task An_unreachable_leader_is_replaced_and_follows_when_it_returns(string engine, bool isPaused)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(stateMachine: _ => new SumMachine(), engine: engine);
        (LocalServer first, _) = await cluster.StabilizeAsync();
        await TestBed.AddAsync(first, times: 1);

        if (isPaused)
        {
            await first.PauseAsync().DefaultTimeout();
        }
        else
        {
            first.CutOff();
        }

        Assert.Equal(isPaused ? LocalServerState.Paused : LocalServerState.CutOff, first.State);
        LocalServer second = await cluster.WaitForLeaderAsync().DefaultTimeout();
        Assert.NotSame(first, second);
        await TestBed.AddAsync(second, times: 1);

        if (isPaused)
        {
            first.Resume();
        }
        else
        {
            first.Reconnect();
        }

        Assert.Equal(LocalServerState.Running, first.State);
        await cluster.StabilizeAsync();
        await TestBed.AddAsync(first, times: 1);
        Assert.Equal(3, await TestBed.SumAsync(first));
    }

    [Fact]
    public async Task A_paused_server_answers_when_it_is_resumed()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(servers: 1, stateMachine: _ => new SumMachine());
        LocalServer server = await cluster.WaitForLeaderAsync().DefaultTimeout();
        await server.PauseAsync().DefaultTimeout();

        Task<ServerReply> asked = server.RequestAsync(SumMachine.Add(5));

        // A running server would have had the time to respond: another one starts, and applies many commands meanwhile.
        await using LocalCluster other = await TestBed.StartAsync(servers: 1, stateMachine: _ => new SumMachine());
        await TestBed.AddAsync(await other.WaitForLeaderAsync().DefaultTimeout(), times: 20);
        Assert.False(asked.IsCompleted);
        Assert.Null(cluster.Leader);
        server.Resume();
        Assert.Equal(5, SumMachine.SumOf(await asked.DefaultTimeout()));

        await server.PauseAsync().DefaultTimeout();
        await server.StopAsync().DefaultTimeout();
        Assert.Equal(LocalServerState.Stopped, server.State);
    }

    [Fact]
    public async Task An_action_that_does_not_fit_the_state_of_a_server_is_refused()
    {
        await using LocalCluster cluster = await TestBed.StartAsync(servers: 1);
        LocalServer server = cluster.Servers[0];
        Assert.Equal("s1 is running: it must be paused", Assert.Throws<InvalidOperationException>(server.Resume).Message);
        Assert.Equal("s1 is running: it must be cut off", Assert.Throws<InvalidOperationException>(server.Reconnect).Message);
        server.CutOff();
        Assert.Equal(
            "s1 is cut off: it must be running",
            (await Assert.ThrowsAsync<InvalidOperationException>(server.PauseAsync)).Message);
        await server.KillAsync().DefaultTimeout();
        Assert.Equal("s1 is stopped: it must be running", Assert.Throws<InvalidOperationException>(server.CutOff).Message);

        // After a restart, the server is connected again.
        await server.StartAsync().DefaultTimeout();
        Assert.Equal(LocalServerState.Running, server.State);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task An_added_server_gets_a_vote_and_leads(string engine)
    {
        await using LocalCluster cluster = await TestBed.StartAsync(engine: engine);
        LocalServer added = await AddAsync(cluster);
        await TestBed.LeadAsync(cluster, added);

        LocalServer founder = cluster.Servers[0];
        await founder.KillAsync().DefaultTimeout();
        await cluster.StabilizeAsync(voters: 3);
        await founder.StartAsync().DefaultTimeout();
        await cluster.StabilizeAsync(voters: 4);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_directory_opens_again_with_an_added_server(string engine)
    {
        using TempDirectory directory = new();
        LoopbackHub hub = new();
        await using (LocalCluster cluster = await TestBed.StartAsync(directory: directory.Path, hub: hub, engine: engine))
        {
            await AddAsync(cluster);
        }

        await using LocalCluster again =
            await TestBed.StartAsync(servers: 4, directory: directory.Path, hub: hub, engine: engine);
        await again.StabilizeAsync(voters: 4);
    }

    [Fact]
    public async Task A_server_that_cannot_start_is_not_added()
    {
        string? wrong = "no such name";
        await using LocalCluster cluster = await TestBed.StartAsync(
            servers: 1,
            configure: options => options.Region = (options.Name == "s2" ? wrong : null) ?? options.Region);
        await cluster.WaitForLeaderAsync().DefaultTimeout();

        ServerFailedException refused = await Assert.ThrowsAsync<ServerFailedException>(() => cluster.AddServerAsync());
        Assert.Contains("Region", refused.Message, StringComparison.Ordinal);
        Assert.Single(cluster.Servers);

        wrong = null;
        Assert.Equal("s2", (await cluster.AddServerAsync().DefaultTimeout()).Name);
    }

    private static async Task<LocalServer> AddAsync(LocalCluster cluster)
    {
        await cluster.WaitForLeaderAsync().DefaultTimeout();
        LocalServer added = await cluster.AddServerAsync().DefaultTimeout();
        Assert.Equal("s4", added.Name);
        Assert.Same(added, cluster.Servers[3]);
        await cluster.StabilizeAsync(voters: 4);
        return added;
    }
}
