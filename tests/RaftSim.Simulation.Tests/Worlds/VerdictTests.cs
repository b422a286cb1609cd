using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that the verdict of a run follows its script and its settings.</summary>
public sealed class VerdictTests
{
    private static readonly Duration _second = Duration.Seconds(1);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_transfer_may_begin_before_the_run(bool byShutdown)
    {
        SimWorld world = Started(options => options);
        int leader = world.Leader!.Value;
        if (byShutdown)
        {
            world.Shutdown(leader);
        }
        else
        {
            world.Request(leader, new TransferLeadershipRequest(null, null));
        }

        Assert.True(world.Run(_second * 10).RequireSuccess().Judged["leaders-stay"]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_time_of_a_rule_counts_against_no_follower(bool delays)
    {
        SimWorld world = Started(options => options with { InitialAutopilot = new() { CleanupDeadServers = false } });
        int leader = world.Leader!.Value;
        Verdict verdict = delays ? Verdict.Delay(_second * 60) : Verdict.Drop;
        world.Network.Rule = (_, to, _) => to == world.Next(leader) ? verdict : Verdict.Keep;
        world.RunFor(_second * 30);
        world.Network.Rule = null;

        Assert.True(world.Run(_second * 90).RequireSuccess().Judged["all-follow"]);
    }

    [Fact]
    public void A_network_that_is_too_slow_for_an_election_is_named_in_the_result()
    {
        SimWorld world = new(1, 3, new() { Network = new() { DelayMin = _second * 2 } });
        world.Settle();
        world.WithFaults(FaultPlan.Of(FaultKind.Recovery));

        Assert.Matches("ElectionTimeout is below two round", Assert.Single(world.Run(_second * 30).RequireSuccess().Unchecked));
    }

    [Fact]
    public void A_new_leader_starts_the_failure_timeout_again()
    {
        SimWorld world = Started(options => options with { FailureTimeout = _second * 400 });
        int leader = world.Leader!.Value;
        int wiped = world.Next(leader);
        TransferLeadershipRequest transfer = new(world.Status(world.Next(wiped)).Self.Value, null);
        world.Wipe(wiped);
        world.Parts.Clients.After(_second * 300, () => world.Request(leader, transfer));

        // The wiped server is admitted a whole failure timeout after the transfer.
        AssertRecoversAfter(world, 700);
    }

    [Fact]
    public void A_member_that_never_fails_keeps_out_its_successor_but_no_newcomer()
    {
        SimWorld world = new(1, 4, new()
        {
            Newcomers = 1, NewcomersJoin = true, Configure = (_, one) => one with { FailureTimeout = SimWorld.DurationMax },
        });
        world.GetHealth();
        world.Wipe(0);
        world.UpdatePeers(1);
        world.UpdatePeers(2);

        Assert.Single(world.Run(_second).RequireSuccess().Unchecked);
        Assert.Equal(4, world.GetRaftConfiguration().Servers.Count);
    }

    [Fact]
    public void A_pruned_server_gets_the_stabilization_time_of_a_request()
    {
        SimWorld world = Started(options => options);
        world.SetAutopilot(new() { ServerStabilizationTime = _second * 600 });
        world.Kill(world.Next(world.Leader!.Value));
        world.RunFor(_second * 600);

        AssertRecoversAfter(world, 600);
    }

    [Fact]
    public void A_wiped_server_gets_the_failure_timeout()
    {
        SimWorld world = Started(options => options with { FailureTimeout = _second * 120 });
        world.Wipe(world.Next(world.Leader!.Value));

        AssertRecoversAfter(world, 118);
    }

    [Theory]
    [InlineData("ReconciliationEnabled")]
    [InlineData("LastContactThreshold")]
    [InlineData("AutopilotReconcileInterval")]
    [InlineData("AutopilotStateInterval")]
    [InlineData("FailureTimeout")]
    public void An_endless_wait_is_named_in_the_result(string setting)
    {
        SimWorld world = Started(options => setting switch
        {
            "ReconciliationEnabled" => options with { ReconciliationEnabled = false },
            "LastContactThreshold" => options with { InitialAutopilot = new() { LastContactThreshold = Duration.Zero } },
            "AutopilotReconcileInterval" => options with { AutopilotReconcileInterval = SimWorld.DurationMax },
            "AutopilotStateInterval" => options with { AutopilotStateInterval = SimWorld.DurationMax },
            _ => options with { FailureTimeout = SimWorld.DurationMax },
        });
        world.Wipe(world.Next(world.Leader!.Value));

        Assert.Matches($"\nnot checked: .*, because {setting} ", world.Run(_second).RequireSuccess().ToString());
    }

    [Theory]
    [InlineData(FaultKind.Drift, 3, "SimOptions.DriftPpmMax")]
    [InlineData(FaultKind.Skew, 3, "SimOptions.WallSkewMax")]
    [InlineData(FaultKind.ZoneLoss, 3, "a zone")]
    [InlineData(FaultKind.ZoneCut, 3, "two zones")]
    [InlineData(FaultKind.UpgradeTransfer, 3, "an upgrade migration")]
    [InlineData(FaultKind.Bridge, 2, "at least 3 servers")]
    [InlineData(FaultKind.Wipe, 3, "more time")]
    public void A_fault_that_never_occurred_says_what_it_needs(FaultKind kind, int servers, string need) => Assert.Matches(
        $"never-struck: .*: it needs {need}", new SimWorld(1, servers).WithFaults(FaultPlan.Of(kind)).Run(_second).Verdict);

    [Theory]
    [InlineData(false, "needs more time")]
    [InlineData(true, "no DisableUpgradeMigration")]
    public void A_fault_in_an_upgrade_asks_only_for_what_is_missing(bool isDisabled, string need)
    {
        SimWorld world = new(1, 3, new() { Configure = (number, options) => options.WithUpgradeVersion($"{number}") });
        world.SetAutopilot(new() { EnableCustomUpgrades = true, DisableUpgradeMigration = isDisabled });
        world.Kill(world.Leader!.Value);

        Assert.Matches(need, world.WithFaults(FaultPlan.Of(FaultKind.UpgradeTransfer)).Run(Duration.Milliseconds(1)).Verdict);
    }

    [Fact]
    public void The_last_checks_of_a_swarm_follow_its_settings()
    {
        static SimOptions Adjust(SimOptions drawn) => drawn with
        {
            Configure = (number, options) => drawn.Configure(number, options) with
            {
                ElectionTimeout = _second * 5, FailureTimeout = _second * 25, AutopilotReconcileInterval = SimWorld.DurationMax,
            },
        };

        SimulationResult[] results =
            [.. Enumerable.Range(1, 6).Select(n => SimWorld.Swarm((ulong)n, Adjust).WithFaults(FaultPlan.None).Run(_second))];

        AssertEach(results, result => result.RequireSuccess());
        Assert.Contains(results, result => $"{result}".Contains("not checked: force-leave", StringComparison.Ordinal));
    }

    [Fact]
    public void A_missing_fault_is_reported_after_all_other_checks()
    {
        SimulationResult result = SimWorld.Swarm(1, 2, FaultPlan.Of(FaultKind.Bridge)).Run(_second);

        Assert.Equal(("never-struck", true), (result.Violation?.Checker, result.Judged["calm-answers"]));
    }

    [Fact]
    public void A_service_test_needs_a_named_fault_in_one_world_only()
    {
        int worlds = 0;
        ServiceTest<TallyMachine> test = new(() => new(), new())
        {
            Duration = _second,
            Faults = FaultPlan.Of(FaultKind.Skew),
            Adjust = options => options with { WallSkewMax = ++worlds == 2 ? _second : Duration.Zero },
        };

        Assert.Equal(3UL, test.Run(seeds: 3).Worlds);
        Assert.Matches("^never-struck: skew .* any world", Assert.Throws<SimulationFailedException>(() => test.Run(2)).Message);
    }

    private static SimWorld Started(Func<ServerOptions, ServerOptions> configure)
    {
        SimWorld world = new(1, 3, new() { NewcomersJoin = true, Configure = (_, options) => configure(options) });
        world.RunFor(_second * 10);
        return world;
    }

    // The servers wait for as long as they were told, and little longer.
    private static void AssertRecoversAfter(SimWorld world, int seconds)
    {
        Duration start = world.Now;
        Assert.Empty(world.Run(_second).RequireSuccess().Unchecked);
        Assert.InRange((world.Now - start).ToTimeSpan().TotalSeconds, seconds, seconds + 40);
    }
}
