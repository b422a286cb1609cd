using RaftSim.Autopilot;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Hosting;

/// <summary>Tests from end to end that autopilot gives and takes votes by the same rules on both engines.</summary>
public sealed class AutopilotPolicyTests
{
    [Theory]
    [ClassData(typeof(Engines))]
    public async Task A_new_server_gets_its_vote_when_it_is_stable(string engine)
    {
        Duration stable = Duration.Seconds(2);
        await using LocalCluster cluster = await StartAsync(engine, 1, options =>
            options.InitialAutopilot = options.InitialAutopilot with { ServerStabilizationTime = stable });
        LocalServer first = cluster.Servers[0];
        await TestBed.AddAsync(first, times: 3);

        // Autopilot waives the time until it has run for that long itself.
        await TestBed.HealthAsync(first, static _ => true);
        long start = RunningTime.Clock.GetTimestamp();
        await Wait.UntilAsync(() => RunningTime.Clock.GetElapsedTime(start) > stable.ToTimeSpan());

        // Autopilot measures by the wall clock, which also runs in a pause.
        start = TimeProvider.System.GetTimestamp();
        LocalServer second = await cluster.AddServerAsync();

        Assert.Equal(3, await TestBed.SumAsync(second));
        await TestBed.HealthAsync(first, static state => state.Voters.Count == 2);
        Assert.InRange(TimeProvider.System.GetElapsedTime(start), stable.ToTimeSpan(), TimeSpan.MaxValue);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Vetted]
    public async Task A_read_replica_catches_up_by_snapshot_and_never_votes(string engine)
    {
        await using LocalCluster cluster = await StartAsync(engine, 1, static options =>
        {
            options.SnapshotEntries = 20;
            options.TrailingEntries = 2;
            options.NonVotingServer = options.Name is "s2";
        });
        LocalServer first = cluster.Servers[0];
        await TestBed.AddAsync(first, times: 70);

        LocalServer replica = await cluster.AddServerAsync();
        await TestBed.HealthAsync(first, static state => state is { Healthy: true, ReadReplicas.Count: 1 });
        await cluster.AddServerAsync();

        // The third server has come later, so the replica has been stable for longer.
        AutopilotState state = await TestBed.HealthAsync(first, static state => state.Voters.Count >= 2);
        Assert.Equal(["s1", "s3"], VotersOf(cluster, state));
        Assert.Equal(70, await TestBed.SumAsync(replica));
        Assert.NotEqual(default, replica.Status.Snapshot);
    }

    [Theory]
    [ClassData(typeof(Engines))]
    public async Task The_spare_of_a_zone_replaces_its_failed_leader(string engine)
    {
        await using LocalCluster cluster = await StartAsync(engine, 4, static options =>
            options.RedundancyZone = options.Name is "s1" or "s4" ? "a" : options.Name);
        await cluster.StabilizeAsync();
        await ConfigureAsync(cluster.Servers[0], static config => config with { EnableRedundancyZones = true });
        AutopilotState zoned = await TestBed.HealthAsync(cluster.Servers[1], static state => state.Voters.Count == 3);
        LocalServer[] zone = [.. cluster.Servers.Where(static server => server.Name is "s1" or "s4")];
        LocalServer voter = Assert.Single(zone, server => zoned.Voters.Contains(server.Status.Id));
        LocalServer spare = zone.Single(server => server != voter);
        await TestBed.LeadAsync(cluster, voter);
        await TestBed.AddAsync(spare, times: 5);

        await voter.KillAsync();

        await TestBed.HealthAsync(spare, static state => state is { Healthy: true, FailureTolerance: 1, Servers.Count: 3 });
        await TestBed.LeadAsync(cluster, spare);
        Assert.Equal(5, await TestBed.SumAsync(spare));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Vetted]
    public async Task Servers_of_a_newer_version_take_over_all_votes(string engine)
    {
        await using LocalCluster cluster = await StartAsync(engine, 3, static options =>
            options.Version = options.Name is "s1" or "s2" or "s3" ? "1.0.0" : "2.0.0");
        LocalServer first = (await cluster.StabilizeAsync()).Leader;
        await TestBed.AddAsync(first, times: 5);
        await cluster.AddServerAsync();
        await cluster.AddServerAsync();
        AutopilotState waiting = await TestBed.HealthAsync(
            first, static state => state is { Healthy: true, Servers.Count: 5 });
        Assert.Equal(["s1", "s2", "s3"], VotersOf(cluster, waiting));

        LocalServer last = await cluster.AddServerAsync();

        await TestBed.HealthAsync(last, state => VotersOf(cluster, state) is ["s4", "s5", "s6"] && state.Healthy);
        await Task.WhenAll(cluster.Servers.Take(3).Select(static server => server.KillAsync()));
        Assert.Equal(5, await TestBed.SumAsync(last));
    }

    [Theory]
    [ClassData(typeof(Engines))]
    [Vetted]
    public async Task Dead_servers_are_pruned_down_to_MinQuorum(string engine)
    {
        await using LocalCluster cluster = await StartAsync(engine, 5, static options =>
            options.InitialAutopilot = options.InitialAutopilot with { MinQuorum = 4 });
        (LocalServer leader, LocalServer[] others) = await cluster.StabilizeAsync();

        await Task.WhenAll(others[0].KillAsync(), others[1].KillAsync());

        await TestBed.HealthAsync(leader, static state => state.Servers.Count == 4);
        await Wait.ForEventAsync(static one => one.Event.Code.Reason == ReasonCode.MinQuorum);
        Assert.Equal(4, (await TestBed.HealthAsync(leader, static _ => true)).Voters.Count);
        await ConfigureAsync(leader, static config => config with { MinQuorum = 3 });
        await TestBed.HealthAsync(leader, static state => state is { Healthy: true, Servers.Count: 3 });
    }

    [Theory]
    [InlineData(Engines.Builtin, true)]
    [InlineData(Engines.Builtin, false)]
    [InlineData(Engines.DotNext, true)]
    [InlineData(Engines.DotNext, false)]
    public async Task Servers_leave_until_one_is_left(string engine, bool leaderLeaves)
    {
        await using LocalCluster cluster = await StartAsync(engine, 3, TestBed.KeepDeadServers);
        await cluster.StabilizeAsync();
        List<LocalServer> left = [.. cluster.Servers];
        while (left.Count > 1)
        {
            LocalServer leader = await cluster.WaitForLeaderAsync().DefaultTimeout();
            LocalServer leaving = leaderLeaves ? leader : left.First(server => server != leader);
            Assert.IsType<DoneReply>(await Wait.UntilAsync(
                () => leaving.RequestAsync(new LeaveRequest()),
                static reply => reply is not ErrorReply { Kind: ServerErrorKind.NoLeader or ServerErrorKind.OutcomeUnknown }));
            await leaving.KillAsync();
            left.Remove(leaving);
            await TestBed.AddAsync(left[0], times: 1);
        }

        Assert.Equal(2, await TestBed.SumAsync(left[0]));
    }

    private static Task<LocalCluster> StartAsync(string engine, int servers, Action<RaftServerOptions> configure) =>
        TestBed.StartAsync(servers, null, new() { EncodesMessages = true }, static _ => new SumMachine(), configure, engine);

    private static string[] VotersOf(LocalCluster cluster, AutopilotState state) =>
        [.. cluster.Servers.Where(server => state.Voters.Contains(server.Status.Id)).Select(static server => server.Name)];

    private static async Task ConfigureAsync(IOperator through, Func<AutopilotConfig, AutopilotConfig> change)
    {
        AutopilotConfigReply now = await TestBed.ReplyAsync<AutopilotConfigReply>(through, new GetAutopilotConfigRequest(false));
        await TestBed.ReplyAsync<SetAutopilotConfigReply>(through, new SetAutopilotConfigRequest(change(now.Config), null));
    }
}
