using RaftSim.WhatIf.Reports;

namespace RaftSim.Simulation.Tests.Scenarios;

/// <summary>Tests that RaftSim's servers start as the lines describe them, in a report and in a checked run.</summary>
public sealed class DescribedStartTests
{
    [Theory]
    [InlineData("servers 5\nleads s3\nat 0s expect leader s3")]
    [InlineData("servers 5\nwaiting s0 s2\nat 9s expect no-vote s0 s2\nat 18s expect voters 3\n"
        + "at 18s expect voters 5 within 12s")]
    [InlineData("servers 4\nwaiting s1 healthy 5m\nat 10s expect no-vote s1\nat 10s expect vote s1 within 11s")]
    [InlineData("servers 4\nautopilot ServerStabilizationTime=4m\nwaiting s1\nexpect no-vote s1")]
    [InlineData("servers 4\nautopilot ServerStabilizationTime=24h\nwaiting s1 healthy 23h59m55s\nat 10s expect no-vote s1\n"
        + "at 14s expect no-vote s1\nexpect vote s1")]
    [InlineData("servers 4\nautopilot ServerStabilizationTime=0s\nwaiting s1\nat 10s expect no-vote s1\nexpect vote s1")]
    [InlineData("servers 6\nzones 3\nwaiting s0 s1 s5 healthy 1h\nleads s4\nexpect vote s2 s3 s4\nexpect voters 3")]
    [InlineData("servers 6\nzones 3\nleads s4\nat 0s expect voters 3\nexpect leader s4")]
    [InlineData("servers 5\nleads s0\ndown s3 s4\nat 10s expect voters 5\nat 10s expect tolerance below 1\nexpect voters 3")]
    [InlineData("servers 1\nreplica s0\nat 1s expect voters 1")]
    [InlineData("servers 5\nreplica s1\nwaiting s4\ndown s4\nat 1s expect voters 3\nat 1s expect servers 5")]
    [InlineData("timing ElectionTimeout=8s HeartbeatInterval=150ms FailureTimeout=30s\n"
        + "leads s2\nat 1s pause s2 5s\nnever no-leader")]
    [InlineData("timing ElectionTimeout=100ms HeartbeatInterval=20ms\nleads s2\nat 1s pause s2 5s\n"
        + "at 1400ms expect leader s2", "expect leader s2")]
    [InlineData("timing AutopilotStateInterval=200ms\nwaiting s2 healthy 1m\nat 10s expect no-vote s2\nexpect vote s2")]
    [InlineData("timing AutopilotReconcileInterval=4m\nwaiting s2\nexpect servers 3")]
    [InlineData("leads s0\nat 1s delay s2 4s\nat 1s expect unhealthy within 9s\nat 12s heal\nexpect healthy")]
    [InlineData("leads s0\nat 1s delay s2 | s1 4s\nnever unhealthy")]
    [InlineData("leads s0\nat 1s delay s2 4s\nat 3s delay s2 0ms\nat 15s expect healthy")]
    public void The_cluster_is_as_described(string lines, string? broken = null)
    {
        SimScenario scenario = SimScenario.Parse($"for 32s\nrequests every 500ms\n{lines}");
        Assert.Equal(broken, scenario.Run().Violation?.Explanation[..(broken?.Length ?? ^0)]);
        Assert.Equal(broken is null, scenario.Report(null, 2).Broken.Count == 0);
    }

    [Theory]
    [InlineData("0s")]
    [InlineData("1m")]
    public void Waiting_servers_do_not_count_for_the_majority(string healthy)
    {
        SimScenario question = SimScenario.Parse($"servers 5\nwaiting s0 s3 healthy {healthy}\nfor 20s\nat 10s kill s1 s4");
        AssertEach(Enumerable.Range(1, 4), seed => Assert.False(question.Report(null, (ulong)seed).Survives));
    }

    // A delay applies in each direction, so a write takes twice as long.
    [Fact]
    public void A_delay_slows_writes_down() => Assert.InRange(
        SimScenario.Parse("leads s0\nfor 20s\nat 0s delay s0 150ms").Report(null, 1).Result.Times.Commands.Percentile(1),
        Duration.Milliseconds(300), Duration.Milliseconds(320), Comparer<Duration>.Default);

    [Theory]
    [InlineData("leads s0\ndown s1 s2", "Not as expected: the cluster cannot start as described: s0 is not the leader.")]
    [InlineData("servers 5\ndown s4", "s4 is down, and no longer counts as a member.")]
    public void A_different_start_is_never_silent(string lines, string sentence) => Assert.Contains(
        SimScenario.Parse($"{lines}\nfor 5s").Report(null, 1).Lines,
        line => line.Text.Contains(sentence, StringComparison.Ordinal));

    // The first event falls anywhere in autopilot's round, as it does in a real cluster.
    [Fact]
    public void The_seeds_cover_the_round_of_autopilot()
    {
        SimScenario question = SimScenario.Parse("for 20s\nat 1s kill follower");
        TimeRange removals = TimeRange.Of(Enumerable.Range(1, 8).Select(seed =>
            question.Report(null, (ulong)seed).Events.Single(static one => one.Kind == ReportEventKind.Removed).At));
        Assert.InRange(
            removals.Max - removals.Min, Duration.Seconds(7), Duration.Seconds(11), Comparer<Duration>.Default);
    }
}
