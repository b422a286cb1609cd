namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests worlds with zones, read replicas, and newer servers that join the old ones.</summary>
public sealed class PolicyWorldTests
{
    // About seven of ten worlds have such features, in all combinations, and the size of the other worlds does not change.
    [Fact]
    public void Six_of_ten_worlds_have_zones_replicas_or_newcomers()
    {
        ClusterShape[] shapes =
            [.. Enumerable.Range(0, 400).Select(seed => ClusterShape.Of((ulong)seed, null, null, FaultPlan.All, isPlain: false))];
        Assert.InRange(shapes.Count(shape => !shape.IsPlain), 200, 280);
        Assert.Equal([0, 2, 3, 4], shapes.Where(shape => !shape.IsPlain).Select(shape => shape.Zones).Distinct().Order());
        Assert.Contains(shapes, shape => shape.Replicas > 0);
        Assert.Contains(shapes, shape => shape.NewReplicas > 0);
        Assert.Contains(shapes, shape => shape is { Zones: 0, JoiningServers: > 0 });
        Assert.Contains(shapes, shape => shape is { Zones: > 0, JoiningServers: > 0, HasCustomUpgrades: true });
        Assert.Contains(shapes, shape => shape.HasZoneless);
        AssertEach(shapes, shape => Assert.InRange(shape.Servers, 1, 15));
        AssertEach(
            Enumerable.Range(0, 400).Where(seed => shapes[seed].IsPlain),
            seed => Assert.Equal(SwarmWorlds.DefaultSizeOf((ulong)seed, FaultPlan.All), shapes[seed].Servers));
    }

    [Fact]
    public void Zones_can_be_asked_for()
    {
        for (ulong seed = 0; seed < 50; seed++)
        {
            Assert.Equal(3, ClusterShape.Of(seed, null, 3, FaultPlan.All, isPlain: false).Zones);
            Assert.True(ClusterShape.Of(seed, null, 0, FaultPlan.All, isPlain: false).IsPlain);
            Assert.True(ClusterShape.Of(seed, null, 3, FaultPlan.All, isPlain: true).IsPlain);
            Assert.Equal(4, ClusterShape.Of(seed, 4, 3, FaultPlan.All, isPlain: false).Servers);
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_world_with_zones_reaches_a_steady_state(int number) =>
        SimWorld.Swarm((ulong)(7_000 + number), faults: FaultPlan.None, zones: 3).Run(Duration.Seconds(60)).RequireSuccess();

    [Fact]
    public void Newcomers_of_a_newer_version_take_over()
    {
        SimWorld world = new(7_100, 6, new SimOptions
        {
            Newcomers = 3,
            Configure = (server, options) => server < 3 ? options : options with { Version = "0.2.0" },
        });
        world.WithStateCoverage();
        Assert.True(world.RunUntil(() => world.Voters() == "0 1 2", Duration.Seconds(20)));
        world.RunFor(Duration.Seconds(30));
        Assert.Equal("0 1 2", world.Voters());
        world.Admit();
        Assert.True(world.RunUntil(() => world.Voters() == "3 4 5", Duration.Seconds(90)), world.Voters());
        Assert.True(world.RunUntil(() => world.Leader >= 3, Duration.Seconds(20)));
        Assert.True(world.Result.Reached.Contains(SimState.UpgradeMovesLeader));
    }

    [Fact]
    public void Newcomers_stay_out_until_they_are_admitted()
    {
        SimWorld world = new(7_101, 4, new SimOptions { Newcomers = 1 });
        world.Restart(3);
        Assert.False(world.IsUp(3));
        Assert.Throws<ArgumentOutOfRangeException>(() => new SimWorld(1, 3, new SimOptions { Newcomers = 3 }));
    }

    [Fact]
    public void Old_servers_are_shut_down_when_the_upgrade_is_done()
    {
        using StringWriter trace = new();
        SimWorld world = SimWorld.Swarm(7_207, faults: FaultPlan.None, zones: 2);
        world.Trace = trace;
        world.Run(Duration.Seconds(60)).RequireSuccess();
        Assert.Contains(" is shut down permanently\n", trace.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_lost_zone_gets_a_substitute_voter()
    {
        SimWorld world = new(7_102, 5, new SimOptions
        {
            Configure = (server, options) => Script.InZone($"z{server % 3}", options),
        });
        world.WithStateCoverage();
        Assert.True(world.RunUntil(() => world.Leader is int leader && world.Voters() is { Length: 5 }, Duration.Seconds(60)));
        int lost = Enumerable.Range(0, 5).Single(server => server % 3 == 2);
        world.Crash(lost);
        Assert.True(world.RunUntil(() => world.Result.Reached.Contains(SimState.StandsInForZone), Duration.Seconds(60)));
        world.Restart(lost);
        Assert.True(world.RunUntil(() => world.Voters().Contains('2', StringComparison.Ordinal)
            && world.Voters() is { Length: 5 }, Duration.Seconds(90)), world.Voters());
    }

    [Fact]
    public void A_scenario_sets_the_number_of_zones()
    {
        SimScenario scenario = SimScenario.Parse("seed 5\nswarm\nzones 2\nfor 5s\n");
        Assert.Equal(2, scenario.Zones);
        Assert.Equal(scenario.ToString(), SimScenario.Parse(scenario.ToString()).ToString());
        Assert.Equal(
            scenario.Run().RequireSuccess().TraceHash,
            SimWorld.Swarm(5, faults: FaultPlan.None, zones: 2).Run(Duration.Seconds(5)).TraceHash);
        Assert.Contains("\nzones 2\n", SimScenario.Parse("zones 2").ToString(), StringComparison.Ordinal);
        Assert.Contains("from 0 to 100", Assert.Throws<FormatException>(() => SimScenario.Parse("swarm\nzones 101")).Message,
            StringComparison.Ordinal);
    }
}
