using RaftSim.WhatIf.Reports;

namespace RaftSim.Simulation.Tests.Reports;

/// <summary>Tests verdicts and summaries in the cases in which they are easily wrong.</summary>
public sealed class ReportAccuracyTests
{
    [Theory]
    [InlineData("")]
    [InlineData("requests none")]
    [InlineData("product nomad")]
    public void A_power_failure_counts_as_a_wait(string line)
    {
        RunReport report = Tell($"{line}\nfor 50s\nat 10s crash all\nat 40s restart s0 s1");
        Assert.InRange(report.Standstill, Duration.Seconds(30), Duration.Seconds(40), Comparer<Duration>.Default);
        Assert.Equal($"The cluster survives in this run; writes stop for {RunReport.Round(report.Standstill)}.", Verdict(report));
    }

    [Theory]
    [InlineData("pause s0 30s", 1_000, 3_000)]
    [InlineData("pause s0 700ms", 600, 900)]
    [InlineData("isolate s0", 1_000, 3_000)]
    [InlineData("pause s1 s2 700ms", 600, 900)]
    public void A_leader_that_cannot_commit_counts_as_a_wait(string action, int leastMs, int mostMs) => Assert.InRange(
        Tell($"leads s0\nrequests none\nfor 20s\nat 10s {action}").Standstill,
        Duration.Milliseconds(leastMs),
        Duration.Milliseconds(mostMs),
        Comparer<Duration>.Default);

    [Fact]
    public void Writes_do_not_stop_before_their_cause() => Assert.Equal(
        "s0, s1 and s2 crash. s0 stops leading because it is down. There is no leader. Writes stop.",
        Tell("leads s0\nrequests every 1ms\nfor 2s\nat 500ms crash all").Lines[0].Text);

    [Fact]
    public void Writes_go_on_while_a_minority_is_cut_off() => Assert.Equal(
        "The cluster survives in this run; writes do not stop.",
        Verdict(Tell("servers 5\nleads s0\nfor 40s\nat 1s isolate s3 s4")));

    // What happens just after the end decides: an election is no loss, and a leader without a majority is one.
    [Theory]
    [InlineData("raftsim")]
    [InlineData("nomad")]
    public void The_verdict_does_not_depend_on_the_moment_of_the_end(string product)
    {
        RunReport electing = Tell($"product {product}\nfor 5s\nat 5s kill leader");
        Assert.Equal(ReportedHealth.NoLeader, electing.Lines[^1].Health);
        Assert.Contains(". Writes would resume ", electing.Lines[^1].Text, StringComparison.Ordinal);
        Assert.True(electing.Survives);

        RunReport doomed = Tell($"product {product}\nleads s0\nfor 5s\nat 5s kill s1 s2");
        Assert.Equal(0, doomed.Leader);
        Assert.Equal("The cluster is lost in this run: writes stop at 5s and do not resume.", Verdict(doomed));
    }

    // A cluster that starts again without its data has not survived, and that is no bug.
    [Theory]
    [InlineData("raftsim")]
    [InlineData("nomad")]
    public void Wiped_disks_lose_the_cluster(string product) => Assert.StartsWith("The cluster is lost in this run: ",
        Verdict(Tell($"product {product}\nfor 20s\nat 1s wipe all\nat 2s restart all")), StringComparison.Ordinal);

    [Theory]
    [InlineData("at 1s kill s2", "In this run, s2 is removed and stays away. The remaining servers are healthy by ")]
    [InlineData("at 1s pause s2 8s\nautopilot MinQuorum=3", "All servers are healthy again in this run, by ")]
    [InlineData("at 1s full-disk s2", "The cluster looks healthy at the end in this run, although s2 has a full disk.")]
    [InlineData("at 1s pause s2 100ms\nat 9s full-disk s2\nat 12s free-disk s2",
        "The cluster looks healthy throughout in this run, even while s2 has a full disk.")]
    [InlineData("at 1s transfer leader s0", "All servers stay healthy in this run.")]
    [InlineData("at 1s kill s2\nautopilot MinQuorum=3", "The cluster is unhealthy at the end in this run.")]
    public void The_summary_says_how_the_run_ends(string lines, string summary) => Assert.StartsWith(
        summary, Assert.Single(new WhatIfAnswer([Tell($"leads s0\nfor 25s\n{lines}")]).Summary), StringComparison.Ordinal);

    [Theory]
    [InlineData("at 1s kill s0", "because s0 is down.")]
    [InlineData("at 1s stop s0", "because s0 transfers leadership before it stops.")]
    [InlineData("at 1s upgrade s0 newer", "because s0 transfers leadership before it stops.")]
    [InlineData("at 1s isolate s0\nat 1s stop s0", "because s0 is shutting down.")]
    [InlineData("product nomad\nat 1s stop s0", " is down.")]
    [InlineData("at 1s pause s0 9s", "because s0 is paused.")]
    [InlineData("at 1s isolate s0", "because s0 has lost contact with a majority.")]
    [InlineData("at 1s stall-disk s0 9s", "because s0 has a stalled disk.")]
    [InlineData("at 1s transfer s0 s1", "s1 becomes the leader at the operator's request.")]
    [InlineData("at 1s remove s0 s0", "because s0 is no longer a member.")]
    [InlineData("at 1s kill s1 s2", "s0 stops leading because it has lost contact with a majority. There is no leader.")]
    [InlineData("at 1s add 3 version 2.0.0\nfor 60s",
        "at autopilot's request, because s0 runs 0.1.0, and the cluster is upgrading")]
    public void A_change_of_leader_has_its_reason(string lines, string reason) => Assert.Contains(reason,
        TextOf(Tell($"leads s0\n{lines}{(lines.Contains("for ", StringComparison.Ordinal) ? "" : "\nfor 8s")}")),
        StringComparison.Ordinal);

    [Fact]
    public void Dead_servers_of_Nomad_still_look_healthy() => Assert.Contains(
        "s2 and a.b-c are down, but still look healthy.",
        TextOf(Tell("product nomad\nservers s1 s2 s3 s4 a.b-c\nleads s1\nfor 20s\nat 1s kill s2 a.b-c")),
        StringComparison.Ordinal);

    // The worst run counts as the usual one only if the times of its events match, too.
    [Fact]
    public void Outcomes_are_equal_only_with_equal_event_counts()
    {
        const string Cluster = "leads s0\nfor 40s\nautopilot CleanupDeadServers=false\n";
        RunReport once = Tell(Cluster + "at 1s pause s2 8s");
        Assert.Equal(1, new WhatIfAnswer([once, Tell(Cluster + "at 1s pause s2 8s\nat 20s pause s2 8s")]).UsualCount);
        Assert.True(new WhatIfAnswer([once, Tell(Cluster + "at 1s pause s1 8s")]).IsWorstUsual);

        WhatIfAnswer later = new([once, once with { Seed = 2 }, Tell(Cluster + "at 1s pause s2 20s")]);
        Assert.Equal((3, false), (later.UsualCount, later.IsWorstUsual));
        ReportLine back = later.Usual.Lines.Single(static line => line.Text is "s2 is healthy again.");
        TimeRange times = later.TimesOf(back);
        Assert.InRange(times.Max - times.Min, Duration.Seconds(10), Duration.Seconds(14), Comparer<Duration>.Default);
    }

    [Fact]
    public void A_range_covers_all_runs_with_the_event()
    {
        RunReport early = Tell("leads s0\nfor 30s\nat 1s kill s2");
        RunReport late = Tell("leads s0\nfor 30s\nat 9s kill s1\nexpect voters 3");
        WhatIfAnswer result = new([early, early with { Seed = 2 }, late]);
        TimeRange times = result.TimesOf(result.Usual.Lines[0]);
        Assert.Equal((2, "1s to 9s"), (result.UsualCount, times.ToString()));
    }

    [Fact]
    public void The_range_of_a_line_costs_no_more_in_a_long_report()
    {
        Assert.InRange(BytesForOneRange(restarts: 50), 0, 2 * BytesForOneRange(restarts: 5));

        static long BytesForOneRange(int restarts)
        {
            IEnumerable<string> steps = Enumerable.Range(1, restarts)
                .Select(static step => $"at {step * 10}s kill s2\nat {(step * 10) + 3}s restart s2\n");
            WhatIfAnswer result = new([Tell($"product nomad\nleads s0\nfor {(restarts + 1) * 10}s\n{string.Concat(steps)}")]);
            result.TimesOf(result.Usual.Lines[0]);
            long before = GC.GetAllocatedBytesForCurrentThread();
            result.TimesOf(result.Usual.Lines[1]);
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    [Theory]
    [InlineData("at 1s kill all\nat 2s stop leader", "Not as expected: stop leader: but there is no leader.")]
    [InlineData("servers n-1.dc1 n-2.dc1 n-3.dc1\nat 1s add 2", "n-4.dc1 and n-5.dc1 start and ask to join.")]
    [InlineData("servers s1 s2 s3\nat 1s cut-link s1 s3", "The link between s1 and s3 is cut.")]
    [InlineData("servers a b c d\nleads a\nwaiting b\nat 1s readdress d",
        "d is admitted without a vote.")]
    public void Sentences_name_what_they_are_about(string lines, string sentence) =>
        Assert.Contains(sentence, TextOf(Tell($"for 9s\n{lines}")), StringComparison.Ordinal);

    [Fact]
    public void The_last_stop_of_writes_is_shown() => Assert.NotNull(
        new ReportReader(Tell("product nomad\nleads s0\nfor 40s\nat 1s delay all 700ms\nat 29s crash all").ShortLines).OpenStop);

    [Fact]
    public void Only_flapping_is_left_out()
    {
        RunReport report =
            Tell("servers 5\nleads s0\nfor 2m\nat 1s slow-link s0 s3 1500\nat 1s slow-link s0 s4 1500\nat 110s kill s1");
        Assert.True(report.ShortLines.Count < report.Lines.Count);
        Assert.Contains(report.ShortLines, static line => line.Text.StartsWith("The health goes on ", StringComparison.Ordinal));
        Assert.Contains(report.ShortLines, static line => line.Text.Contains("s1 is killed.", StringComparison.Ordinal));
    }

    private static RunReport Tell(string lines) => SimScenario.Parse(lines).Report(null, 1);

    private static string Verdict(RunReport report) => new WhatIfAnswer([report]).Verdict;

    private static string TextOf(RunReport report) => string.Join(' ', report.Lines.Select(static line => line.Text));
}
