using RaftSim.Simulation.Scenarios;

namespace RaftSim.Simulation.Tests.Scenarios;

/// <summary>Tests scenarios about zones, versions, settings and upgrades.</summary>
public sealed class ClusterScenarioTests
{
    [Fact]
    public void A_lost_zone_is_replaced_and_comes_back()
    {
        SimScenario.Parse("""
            servers 6
            zones 3
            settled
            for 90s
            expect voters 3
            at 1s   expect voters 3
            at 2s   stop z1
            at 30s  expect voters 3
            at 30s  expect no-vote s1 s4
            at 40s  restart all
            at 40s  expect healthy within 30s
            never no-leader for 10s
            """).Run().RequireSuccess();
    }

    [Fact]
    public void New_servers_take_over_from_old_ones()
    {
        SimScenario.Parse("""
            version 1.8.0
            settled
            for 90s
            at 5s   add 3 version 1.9.0
            at 6s   expect servers 6 within 20s
            expect vote s3 s4 s5
            expect no-vote s0 s1 s2
            expect version 1.9.0
            """).Run().RequireSuccess();
    }

    [Fact]
    public void An_upgrade_in_place_keeps_the_votes()
    {
        SimScenario.Parse("""
            version 1.8.0
            settled
            for 60s
            at 5s   upgrade all 1.9.0
            never voters below 3
            expect version 1.9.0
            expect tolerance 1
            """).Run().RequireSuccess();
    }

    [Fact]
    public void Settings_decide_whether_dead_servers_are_removed()
    {
        const string Lines = "servers 5\nsettled\nfor 60s\nat 2s stop s4\n";
        SimScenario.Parse(Lines + "expect removed s4").Run().RequireSuccess();
        SimScenario.Parse(Lines + "autopilot cleanup-dead-servers=FALSE\nexpect voters 5").Run().RequireSuccess();
        SimScenario.Parse(Lines + "autopilot MinQuorum=5\nexpect voters 5").Run().RequireSuccess();
        SimScenario.Parse(Lines + "at 1s autopilot minquorum=5\nexpect vote s4").Run().RequireSuccess();
    }

    [Theory]
    [InlineData("expect healthy", "expect healthy: but s2 is unhealthy")]
    [InlineData("expect tolerance 1", "expect tolerance 1: but it is 0")]
    [InlineData("expect vote s0 s1\nexpect removed s2", "expect removed s2: but s2 has not been removed")]
    [InlineData("at 9s expect healthy within 5s", "expect healthy within 5s: but s2 is unhealthy")]
    [InlineData("never unhealthy for 5s", "never unhealthy for 5s: but that happened at ")]
    [InlineData("never tolerance below 1", "never tolerance below 1: but that happened at ")]
    [InlineData("expect no leader", "expect no leader: but s")]
    [InlineData("expect version 9.0.0", " votes and runs 0.1.0")]
    [InlineData("expect servers 4", "expect servers 4: but there are 3")]
    [InlineData("expect unhealthy\nat 1s expect unhealthy", "expect unhealthy: but every server is healthy")]
    public void An_unmet_expectation_about_the_cluster_is_reported(string lines, string why)
    {
        const string World = "settled\nautopilot CleanupDeadServers=false\nfor 20s\nat 2s stop s2\n";
        Violation violation = Assert.IsType<Violation>(SimScenario.Parse(World + lines).Run().Violation);
        Assert.Equal("scenario", violation.Checker);
        Assert.Contains(why, violation.Explanation, StringComparison.Ordinal);
    }

    [Fact]
    public void A_cluster_is_read_as_it_is_written()
    {
        SimScenario report = SimScenario.Parse("""
            SERVERS 5
            Zone east s0 S1
            zone west s2 s3
            version 1.8.0
            version 1.9.0-beta.1 s3
            upgrade-version 1.2 s0
            replica s4
            name nomad-1 s0
            down s1
            autopilot EnableCustomUpgrades=false MaxTrailingLogs=1000
            Settled
            for 20s
            at 1s   Add 2 version 1.9.0 zone west
            at 2s   Stop nomad-1
            at 15s  flap-link leader follower 1s 2s
            never removed s2
            """);
        SimScenario again = SimScenario.Parse(report.ToString());
        Assert.Equal(report.ToString(), again.ToString());
        Assert.Contains("\nservers nomad-1 s1 s2 s3 s4\n", report.ToString(), StringComparison.Ordinal);
        Assert.Equal(report.Run().TraceHash, again.Run().TraceHash);
    }

    [Fact]
    public void Servers_that_are_down_at_the_start_are_down_in_a_test()
    {
        SimScenario.Parse("""
            servers 5
            down s1
            autopilot CleanupDeadServers=false
            for 20s
            expect unhealthy
            """).Run().RequireSuccess();
    }

    [Fact]
    public void Servers_may_have_names_that_look_like_numbers()
    {
        SimScenario report = SimScenario.Parse("name s1 s0\nname s2 s1\nname s3 s2\nat 1s stop s3\nat 2s stop S1");
        Assert.Contains("\nservers s1 s2 s3\n", report.ToString(), StringComparison.Ordinal);
        Assert.False(SimScenario.TryParse(report + "at 3s stop s0", out _, out string error));
        Assert.EndsWith("there is no s0: servers are s1, s2, s3", error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_scenario_applies_to_another_cluster()
    {
        SimScenario cluster = SimScenario.Parse("servers 4\nname n1 s0\nautopilot MinQuorum=3 MaxTrailingLogs=7");
        const string Question = "servers 9\nversion 3.0.0\nautopilot MinQuorum=4\nat 1s stop n1";
        Assert.True(SimScenario.TryRead(Question, cluster, out SimScenario asked, out ScenarioMistake? mistake), $"{mistake}");
        Assert.Equal(4, asked.Servers);
        string text = asked.ToString();
        Assert.Contains(" MaxTrailingLogs=7 MinQuorum=4 ", text, StringComparison.Ordinal);
        Assert.DoesNotContain("3.0.0", text, StringComparison.Ordinal);
    }
}
