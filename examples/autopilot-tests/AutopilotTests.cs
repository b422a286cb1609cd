using FsCheck;
using FsCheck.Fluent;
using FsCheck.Xunit;
using RaftSim;
using RaftSim.Autopilot;
using RaftSim.Server;
using RaftSim.Simulation;
using Xunit;

// A wait throws if its condition is not met in time, and the simulator checks its invariants at every step.
public sealed class AutopilotTests
{
    public static TheoryData<ulong> Seeds => [.. Enumerable.Range(1, 25).Select(seed => (ulong)seed)];

    [Theory, MemberData(nameof(Seeds))]
    public void Only_the_first_check_and_set_succeeds(ulong seed)
    {
        SimWorld world = new(seed, servers: 3);
        AutopilotConfigReply read = world.GetAutopilot();

        Assert.True(world.TrySetAutopilot(read.Config with { MinQuorum = 3 }, read.ModifyIndex, via: 0));
        Assert.False(world.TrySetAutopilot(read.Config with { MinQuorum = 5 }, read.ModifyIndex, via: 1));
        Assert.Equal(3UL, world.GetAutopilot(via: 2).Config.MinQuorum);
    }

    [Theory, MemberData(nameof(Seeds))]
    public void A_dead_leader_is_pruned(ulong seed)
    {
        SimWorld world = new(seed, servers: 5) { Record = new RunRecord() };
        ServerId leader = world.WaitForHealth(health => health.FailureTolerance == 2).Leader;

        world.Kill(world.Leader!.Value);
        world.WaitForHealth(health => health.Healthy && health.Find(leader) is null);

        // Open this timeline in a browser. It is in the output directory.
        using StreamWriter page = new($"pruning-{seed}.html");
        world.Record.WriteHtml(page);
    }

    [Theory, MemberData(nameof(Seeds))]
    public void MinQuorum_keeps_a_dead_server(ulong seed)
    {
        SimWorld world = new(seed, servers: 3);
        world.SetAutopilot(new() { MinQuorum = 3 });
        world.WaitForHealth(health => health.FailureTolerance == 1);

        world.Kill(2);

        var timeout = Assert.Throws<TimeoutException>(() => world.WaitForHealth(health => health.Servers.Count == 2));
        Assert.Contains("fewer than MinQuorum 3", timeout.Message);
    }

    [Theory, MemberData(nameof(Seeds))]
    public void A_partitioned_minority_is_pruned_and_returns(ulong seed)
    {
        SimWorld world = new(seed, servers: 5);
        world.WaitForHealth(health => health.FailureTolerance == 2);

        world.Partition(0, 1);
        world.WaitForHealth(health => health.Servers.Count == 3);
        Assert.Throws<InvalidOperationException>(() => world.GetHealth(via: 0));

        world.Heal();
        world.WaitForHealth(health => health.FailureTolerance == 2);
    }

    [Theory, MemberData(nameof(Seeds))]
    public void A_new_server_votes_once_it_is_stable(ulong seed)
    {
        Duration stabilization = Duration.Seconds(30);
        SimWorld world = new(seed, servers: 4, new() { Newcomers = 1, NewcomersJoin = true });
        world.SetAutopilot(new() { ServerStabilizationTime = stabilization });
        world.RunFor(stabilization);        // a younger leader would promote at once

        Duration addedAt = world.Now;
        world.AddServer();
        world.WaitForHealth(health => health.Voters.Count == 4);

        Assert.True(world.Now - addedAt >= stabilization);
    }

    [Theory, MemberData(nameof(Seeds))]
    public void A_standby_takes_over_the_vote_of_its_zone(ulong seed)
    {
        SimWorld world = new(seed, servers: 6, new() { Configure = (n, server) => server.WithRedundancyZone($"zone{n / 2}") });
        world.SetAutopilot(new() { EnableRedundancyZones = true });
        AutopilotState before = world.WaitForHealth(health => health.Healthy && health.Voters.Count == 3);
        (int voter, int standby) = before.Voters.Contains(world.Status(0).Self) ? (0, 1) : (1, 0);

        world.Kill(voter);

        world.WaitForHealth(health => health.Voters.Count == 3 && health.Voters.Contains(world.Status(standby).Self));
    }

    [Theory, MemberData(nameof(Seeds))]
    public void The_votes_migrate_when_there_are_enough_new_servers(ulong seed)
    {
        SimWorld world = new(seed, servers: 6, new()
        {
            Newcomers = 3,
            NewcomersJoin = true,
            Configure = (n, server) => server.WithUpgradeVersion(n < 3 ? "1.0" : "2.0"),
        });
        world.SetAutopilot(new() { EnableCustomUpgrades = true });

        world.AddServer();
        world.AddServer();
        world.WaitForHealth(health => health.Servers.Count == 5 && health.Upgrade?.Status == UpgradeStatus.AwaitNewVoters);
        world.AddServer();
        AutopilotState after = world.WaitForHealth(health => health.Upgrade?.Status == UpgradeStatus.AwaitServerRemoval);

        Assert.Equal([3, 4, 5], Enumerable.Range(0, 6).Where(n => after.Voters.Contains(world.Status(n).Self)));
    }

    [Theory, MemberData(nameof(Seeds))]
    public void A_prune_delay_keeps_a_server_that_may_be_rebooting(ulong seed)
    {
        SimWorld world = new(seed, servers: 3, new() { Configure = (_, server) => server.WithPruneDelay(Duration.Seconds(300)) });
        world.WaitForHealth(health => health.FailureTolerance == 1);

        world.Kill(2);
        world.RunFor(Duration.Seconds(290));

        Assert.Equal(3, world.GetRaftConfiguration().Servers.Count);
        world.WaitForHealth(health => health.Servers.Count == 2);
    }

    [Property(MaxTest = 50)]
    public Property A_dead_server_is_pruned_exactly_if_the_configuration_allows_it(ulong seed)
    {
        Gen<AutopilotConfig> configs =
            from cleansUp in Gen.Elements(true, false)
            from minQuorum in Gen.Choose(0, 6)
            select new AutopilotConfig { CleanupDeadServers = cleansUp, MinQuorum = (ulong)minQuorum };

        return Prop.ForAll(configs.ToArbitrary(), config =>
        {
            SimWorld world = new(seed, servers: 5);
            world.SetAutopilot(config);
            world.WaitForHealth(health => health.FailureTolerance == 2);

            world.Kill(4);
            world.RunFor(Duration.Seconds(60));

            bool mayPrune = config.CleanupDeadServers && config.MinQuorum <= 4;
            Assert.Equal(mayPrune ? 4 : 5, world.GetRaftConfiguration().Servers.Count);
        });
    }
}
