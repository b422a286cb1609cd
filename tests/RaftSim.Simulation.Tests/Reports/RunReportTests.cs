using RaftSim.WhatIf.Reports;

namespace RaftSim.Simulation.Tests.Reports;

/// <summary>Tests that a report contains what an operator would have observed.</summary>
public sealed class RunReportTests
{
    [Fact]
    public void Two_servers_that_fail_are_reported_and_removed()
    {
        RunReport report = SimScenario.Parse("servers 5\nat 10s stop s3 s4").Tell(1);
        Assert.Equal("s3 and s4 stop.", report.Lines[0].Text);
        Assert.Equal(Duration.Seconds(10), RunReport.Round(report.Lines[0].At));
        Assert.Equal((ReportedHealth.Healthy, 2), (report.Lines[0].Health, report.Lines[0].FailureTolerance));
        ReportLine reported = Assert.Single(report.Lines, static line => line.Text.StartsWith(
            "s3 and s4 are reported as failed. One more failure would stop the cluster.", StringComparison.Ordinal));
        Assert.Equal((ReportedHealth.Unhealthy, 0), (reported.Health, reported.FailureTolerance));
        Assert.Contains(
            report.Lines, static line => line.Text.Contains("Autopilot removes s3 and s4.", StringComparison.Ordinal));
        Assert.EndsWith(" is the leader; 3 voters: s0, s1 and s2.", report.Lines[^1].Text, StringComparison.Ordinal);
        Assert.Equal((ReportedHealth.Healthy, 1), (report.Lines[^1].Health, report.Lines[^1].FailureTolerance));
        Assert.Null(report.Result.Violation);
    }

    [Fact]
    public void A_lost_majority_leaves_no_leader()
    {
        RunReport report = SimScenario.Parse("name db-1 s0\nat 10s stop db-1 s1").Tell(2);
        Assert.Contains("db-1 and s1 stop.", report.Lines[0].Text, StringComparison.Ordinal);
        Assert.Contains(report.Lines, static line => line.Text.Contains("There is no leader.", StringComparison.Ordinal));
        Assert.Equal(ReportedHealth.NoLeader, report.Lines[^1].Health);
        Assert.True(report.Leaderless > Duration.Seconds(40));
        Assert.True(report.Standstill > Duration.Seconds(40));
        Assert.Null(report.HealthyFrom);
    }

    [Fact]
    public void A_refusal_is_reported_once_with_its_reason()
    {
        RunReport report = SimScenario.Parse("autopilot MinQuorum=3\nfor 90s\nat 10s stop s2").Tell(3);
        string text = string.Join('\n', report.Lines.Select(static line => line.Text));
        Assert.Equal(2, text.Split("Autopilot keeps s2: removing it would leave 2 voters, fewer than MinQuorum 3.").Length);
    }

    [Fact]
    public void A_broken_expectation_does_not_end_the_report()
    {
        RunReport report = SimScenario.Parse("at 10s stop s2\nat 11s expect voters 5\nnever unhealthy for 2s").Tell(4);
        Assert.Equal(2, report.Broken.Count);
        Assert.Equal("expect voters 5: but there are 3", report.Broken[0]);
        Assert.True(report.Lines[^1].At >= Duration.Seconds(60));
    }

    [Fact]
    public void A_report_does_not_change_the_run()
    {
        const string Lines = "settled\nrequests every 200ms\nfor 30s\nat 10s stop leader";
        using StringWriter reported = new();
        using StringWriter silent = new();
        SimScenario.Parse(Lines).Tell(5, world => world.Trace = reported);
        SimScenario.Parse("seed 5\n" + Lines).Run(silent);
        Assert.StartsWith(reported.ToString(), silent.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void The_most_common_outcome_and_the_worst_are_found()
    {
        SimScenario scenario = SimScenario.Parse("servers 3\nfor 40s\nat 10s stop any 1");
        WhatIfAnswer reports = new(Enumerable.Range(1, 20).Select(seed => scenario.Tell((ulong)seed)));
        Assert.Equal(20, reports.Count);
        Assert.InRange(reports.UsualCount, 8, 20);
        Assert.Equal(reports.FromBest.Max(static report => report.Standstill.Nanos / 1_000_000_000),
            reports.Worst.Standstill.Nanos / 1_000_000_000);
        Assert.Throws<ArgumentException>(() => new WhatIfAnswer([]));
    }
}
