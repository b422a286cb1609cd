using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests autopilot's operations on a world off the happy path. examples/autopilot-tests has the usual stories.</summary>
public sealed class SimOperatorTests
{
    private static readonly Dictionary<string, Action<SimWorld, int>> _faults = new(StringComparer.Ordinal)
    {
        ["kill"] = (world, server) => world.Kill(server),
        ["shutdown"] = (world, server) => world.Shutdown(server),
        ["isolate"] = (world, server) => world.Isolate(server),
        ["pause"] = (world, server) => world.Pause(server, Duration.Seconds(600)),
    };

    public static TheoryData<string> Faults => [.. _faults.Keys];

    [Theory]
    [InlineData(null, 1)]
    [InlineData(0, 1)]
    [InlineData(2, 20)]
    public void Each_operation_works_right_after_the_start(int? via, int electionSeconds) => ForEachSeed(seed =>
    {
        Duration timeout = Duration.Seconds(electionSeconds);
        SimWorld NewWorld() => new(seed, 3, new() { Configure = (_, server) => server with { ElectionTimeout = timeout } });

        Assert.Equal(3, NewWorld().GetHealth(via).Servers.Count);
        Assert.Equal(3, NewWorld().GetRaftConfiguration(via: via).Servers.Count);
        Assert.True(NewWorld().GetAutopilot(stale: true, via).Config.CleanupDeadServers);
        SimWorld world = NewWorld();
        world.SetAutopilot(new() { MinQuorum = 7 }, via);
        Assert.Equal(7UL, world.GetAutopilot(via: via).Config.MinQuorum);
        AssertEach(world.Requests, sent => Assert.Equal(via ?? sent.Server, sent.Server));
    });

    [Theory]
    [MemberData(nameof(Faults))]
    public void A_write_finds_the_next_leader_and_one_seed_gives_one_trace(string fault) => ForEachSeed(seed =>
    {
        Assert.Equal(Play(), Play());

        UInt128 Play()
        {
            SimWorld world = Healthy(seed);
            int leader = world.Leader!.Value;
            _faults[fault](world, leader);
            world.SetAutopilot(new() { CleanupDeadServers = false });
            world.RemovePeer(leader);
            Assert.Equal(2, world.GetRaftConfiguration().Servers.Count);
            return world.Result.TraceHash;
        }
    });

    [Fact]
    public void A_write_of_unknown_outcome_is_not_repeated()
    {
        SimWorld world = Healthy(7);
        int leader = world.Leader!.Value;
        world.Isolate(leader);

        Assert.Matches("^seed 7, at .*s: .*OutcomeUnknown", ErrorOf(() => world.SetAutopilot(new(), via: leader)));
        Assert.Single(world.Requests, sent => sent.Request.IsWrite);
    }

    [Fact]
    public void A_failure_has_its_reason()
    {
        SimWorld world = Healthy(7);
        Assert.Matches("NotFound.*nobody", ErrorOf(() => world.RemovePeer(new ServerId("nobody"))));
        Assert.Matches("use WaitForHealth", ErrorOf(() => world.RunUntil(() => world.GetHealth().Healthy, Duration.Seconds(1))));
        Assert.Throws<ArgumentOutOfRangeException>("via", () => world.GetHealth(via: 3));
        Assert.Throws<ArgumentOutOfRangeException>("limit", () => world.WaitForHealth(_ => true, Duration.Zero));

        world.Kill(0);
        world.Kill(1);
        Assert.Matches("^seed 7, at .*server 0 is down", ErrorOf(() => world.GetHealth(via: 0)));
        Assert.Matches("s0 down, s1 down: SetAutopilot.* failed with NoLeader", ErrorOf(() => world.SetAutopilot(new())));
        Assert.Equal(3, world.GetRaftConfiguration(stale: true).Servers.Count);
    }

    [Fact]
    public void A_wait_outlasts_a_minute_without_a_leader()
    {
        SimWorld world = Healthy(7);
        world.Pause(0, Duration.Seconds(60));
        world.Pause(1, Duration.Seconds(60));

        world.WaitForHealth(health => health.Healthy);

        Assert.True(world.Now > Duration.Seconds(60));
    }

    [Theory]
    [InlineData(1, "s0.global: Voter, Failed, unhealthy.*fewer than MinQuorum 3")]
    [InlineData(2, "last report: none.*No cluster leader.*no explanation")]
    [InlineData(3, "no server is running")]
    public void A_wait_explains_its_timeout(int killed, string expected)
    {
        SimWorld world = Healthy(7);
        world.SetAutopilot(new() { MinQuorum = 3 });
        Enumerable.Range(0, killed).ToList().ForEach(world.Kill);
        Duration start = world.Now;

        string error = Assert.Throws<TimeoutException>(() => world.WaitForHealth(health => health.Servers.Count == 2)).Message;

        Assert.Matches($"(?s)^seed 7, at .*health.Servers.Count == 2.*{expected}", error);
        Assert.InRange((world.Now - start).ToTimeSpan().TotalSeconds, 120, 123);
    }

    [Fact]
    public void One_newcomer_joins_or_the_missing_option_is_named()
    {
        Assert.Matches("SimOptions.Newcomers is 0", ErrorOf(() => new SimWorld(1).AddServer()));
        Assert.Matches("NewcomersJoin", ErrorOf(() => new SimWorld(1, 4, new() { Newcomers = 1 }).AddServer()));
        SimWorld world = new(1, 5, new() { Newcomers = 2, NewcomersJoin = true });
        Assert.Throws<ArgumentOutOfRangeException>("server", () => world.AddServer(0));

        world.AddServer(4);
        world.WaitForHealth(health => health.Voters.Count == 4);

        Assert.False(world.IsUp(3));
        Assert.Equal(3, world.AddServer());
    }

    [Fact]
    public void Settings_become_tags_unless_they_are_defaults()
    {
        ServerOptions plain = new SimWorld(1).At(0).Options;
        ServerOptions tagged = plain.WithRedundancyZone("a").WithUpgradeVersion("2.1").WithNonVotingServer()
            .WithLeaderPriority(-3).WithPruneDelay(Duration.Seconds(9));

        Assert.Equal(
            ["ap_priority=-3", "ap_prune_delay=9s", "ap_version=2.1", "ap_zone=a", "nonvoter=1"],
            tagged.Meta.Select(tag => $"{tag.Key}={tag.Value}"));
        Assert.Equal(plain, tagged with { Meta = plain.Meta });
        Assert.Empty(tagged.WithRedundancyZone("").WithUpgradeVersion(null).WithNonVotingServer(false)
            .WithLeaderPriority(0).WithPruneDelay(Duration.Zero).Meta);
        Assert.Throws<ArgumentOutOfRangeException>("version", () => plain.WithUpgradeVersion("v2"));
        Assert.Throws<ArgumentOutOfRangeException>("priority", () => plain.WithLeaderPriority(1_001));
        Assert.Throws<ArgumentOutOfRangeException>("delay", () => plain.WithPruneDelay(Duration.Seconds(-1)));
    }

    private static void ForEachSeed(Action<ulong> test) => AssertEach(Enumerable.Range(1, 20), seed => test((ulong)seed));

    private static string ErrorOf(Action action) => Assert.Throws<InvalidOperationException>(action).Message;

    private static SimWorld Healthy(ulong seed)
    {
        SimWorld world = new(seed);
        world.WaitForHealth(health => health.FailureTolerance == 1);
        return world;
    }
}
