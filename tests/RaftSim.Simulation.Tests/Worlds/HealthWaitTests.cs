using RaftSim.Autopilot;
using RaftSim.Server;

namespace RaftSim.Simulation.Tests.Worlds;

/// <summary>Tests that a wait for health passes only on evidence from after its call.</summary>
public sealed class HealthWaitTests
{
    private static readonly Duration _limit = Duration.Seconds(20);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_report_from_before_a_removal_does_not_count(bool isForwarded) => ForEachSeed(seed =>
    {
        SimWorld world = Healthy(new(seed));
        int dead = world.Next(world.Leader!.Value);
        int? via = isForwarded ? world.Next(dead) : null;
        world.Kill(dead);
        world.RemovePeer(dead);

        Assert.Throws<TimeoutException>(() => world.WaitForHealth(health => health.Voters.Count == 3, _limit, via));
    });

    [Theory]
    [InlineData(0)]
    [InlineData(200_000)]
    public void The_old_stats_of_a_silent_server_do_not_count(int driftPpm) => ForEachSeed(seed =>
    {
        SimWorld world = Healthy(new(seed, 3, new() { DriftPpmMax = driftPpm }));
        int silent = world.Next(world.Leader!.Value);
        world.Kill(silent);
        world.Restart(silent);
        world.Isolate(silent);

        Assert.Throws<TimeoutException>(() => world.WaitForHealth(health => health.Healthy, _limit));
    });

    [Theory]
    [InlineData("tolerance")]
    [InlineData("optimistic")]
    [InlineData("zone")]
    [InlineData("server")]
    public void A_silent_server_counts_as_unhealthy_in_every_figure(string figure)
    {
        SimWorld world = new(1, 4, new() { Configure = (n, server) => server.WithRedundancyZone($"z{n % 3}") });
        world.SetAutopilot(new() { EnableRedundancyZones = true, CleanupDeadServers = false });
        AutopilotState before = world.WaitForHealth(health => health.Healthy && health.Voters.Count == 3);
        int silent = Enumerable.Range(0, 4).First(n => figure == "zone"
            ? !before.Voters.Contains(world.Status(n).Self)
            : n is 1 or 2 && n != world.Leader);
        Func<AutopilotState, bool> condition = figure switch
        {
            "tolerance" => health => health.FailureTolerance == 1 && health.Voters.Contains(world.Status(silent).Self),
            "optimistic" => health => health.OptimisticFailureTolerance == 2,
            "zone" => health => health.RedundancyZones[0].FailureTolerance == 1,
            _ => health => health.FindByName($"s{silent}")!.Health.Healthy,
        };
        Assert.True(condition(before));
        world.Isolate(silent);

        Assert.Throws<TimeoutException>(() => world.WaitForHealth(condition, Duration.Seconds(8)));
    }

    [Fact]
    public void A_silent_server_delays_no_condition_that_holds_without_it()
    {
        SimWorld world = Healthy(new(1, 5));
        world.Kill(world.Next(world.Leader!.Value));

        // The report is the leader's own, which has not detected the failure yet.
        Assert.Equal(2, world.WaitForHealth(health => health.FailureTolerance >= 1).FailureTolerance);
    }

    [Fact]
    public void A_quick_restart_needs_only_a_wait_for_the_result() => ForEachSeed(seed =>
    {
        SimWorld world = Healthy(new(seed));
        int server = (int)(seed % 3);
        world.Kill(server);
        world.Restart(server);
        Duration start = world.Now;

        world.WaitForHealth(health => health.Healthy);

        Assert.Equal(world.Status(world.Leader!.Value).Self, world.Status(server).Leader);
        Assert.True(world.Now - start < Duration.Seconds(10));
    });

    [Fact]
    public void At_the_limit_a_silent_server_still_counts_as_unhealthy() => AssertEach(Enumerable.Range(1, 20), seed =>
    {
        SimWorld world = Healthy(new((ulong)seed));
        int dead = world.Next(world.Leader!.Value);
        world.Kill(dead);

        TimeoutException timeout = Assert.Throws<TimeoutException>(
            () => world.WaitForHealth(health => health.Healthy && health.FailureTolerance == 1, Duration.Seconds(5)));

        Assert.Matches($"only with s{dead}[^,]*, which did not respond|s{dead}.*unhealthy", timeout.Message);
    });

    [Fact]
    public void At_the_limit_a_report_from_before_the_call_decides()
    {
        SimWorld world = new(1, 3, new() { Configure = (_, one) => one with { AutopilotStateInterval = Duration.Seconds(600) } });
        Assert.True(world.GetHealth().Healthy);
        Duration start = world.Now;

        world.WaitForHealth(health => health.Healthy, _limit);

        Assert.InRange((world.Now - start).ToTimeSpan().TotalSeconds, 20, 21);
    }

    [Theory]
    [InlineData(4, @"[4-8](\.\d+)?s")]
    [InlineData(120, @"2m\d(\.\d+)?s")]
    public void A_report_that_no_leader_serves_any_more_does_not_decide(int seconds, string age)
    {
        SimWorld world = Healthy(new(7));
        int follower = world.Next(world.Leader!.Value);
        world.Kill(follower);
        world.Kill(world.Next(follower));

        TimeoutException timeout = Assert.Throws<TimeoutException>(
            () => world.WaitForHealth(health => health.Healthy, Duration.Seconds(seconds)));

        Assert.Matches($"last report: Healthy True, FailureTolerance 1, .*; its age is ({age})\n", timeout.Message);
    }

    [Fact]
    public void A_reply_without_ages_counts_at_once()
    {
        AutopilotState report = new() { Healthy = true };
        HealthWait wait = new(health => health.Healthy, "", limit: null);

        Assert.Same(report, wait.Observe(new AutopilotHealthReply(report), Duration.Zero, Duration.Zero));
        Assert.Contains("its age is at least 3s", wait.DescribeTimeout(null, Duration.Seconds(3)), StringComparison.Ordinal);
    }

    private static void ForEachSeed(Action<ulong> test) => AssertEach(Enumerable.Range(1, 10), seed => test((ulong)seed));

    private static SimWorld Healthy(SimWorld world)
    {
        world.SetAutopilot(new() { CleanupDeadServers = false });
        world.WaitForHealth(health => health.Healthy);
        return world;
    }
}
