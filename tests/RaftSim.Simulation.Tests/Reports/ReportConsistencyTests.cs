using FsCheck.Fluent;
using RaftSim.WhatIf.Reports;
using static RaftSim.Simulation.Tests.Reports.ReportReader;

namespace RaftSim.Simulation.Tests.Reports;

/// <summary>Tests over random scenarios that no printed sentence contradicts another.</summary>
public sealed class ReportConsistencyTests
{
    // A line covers the events of one second, and its time is rounded.
    private static readonly Duration _slack = Duration.Seconds(2);

    [Theory]
    [InlineData("raftsim", 45, 20, 1_000)]
    [InlineData("nomad", 100, 25, 1_500)]
    [InlineData("nomad-enterprise", 100, 10, 500)]
    public void A_summary_never_contradicts_its_reports(string product, int seconds, int quick, int full) =>
        Prop.ForAll(RandomScenarios.About(product, seconds).ToArbitrary(), Check)
            .Explore(Repeats.Of(quick, full));

    private static void Check(RandomScenario scenarioText)
    {
        SimScenario scenario = SimScenario.Parse(scenarioText.Text);
        RunReport[] runs = [scenario.Report(null, 1), scenario.Report(null, 2)];
        foreach (RunReport run in runs)
        {
            WhatIfAnswer alone = new([run]);
            try
            {
                ReportReader report = new(run.ShortLines);
                CheckVerdict(report, alone.Verdict);
                CheckSummary(report, string.Join(' ', alone.Summary));
                CheckLeaders(report);
                CheckMembers(report);
                CheckNames(report, scenarioText.Names);
            }
            catch (Xunit.Sdk.XunitException e)
            {
                Assert.Fail($"{e.Message}\nseed {run.Seed}\n{alone.Verdict}\n{string.Join('\n', alone.Summary)}\n"
                    + string.Join('\n', run.ShortLines.Select(static line => $"{line.At} {line.Health} {line.Text}")));
            }
        }

        CheckTogether(runs);
    }

    private static void CheckVerdict(ReportReader report, string verdict)
    {
        Duration? resumes = Find(report.End, $"Writes would resume {Time} later") is { } later ? TimeOf(later) : null;
        if (report.Sentences.Any(static one => one.Text.StartsWith("Committed data is lost", StringComparison.Ordinal)))
        {
            Assert.Equal("The cluster is lost in this run: committed data is lost.", verdict);
            return;
        }

        if (report.OpenStop is { } stop && resumes is null)
        {
            string? at = Find(verdict, $"^The cluster is lost in this run: writes stop at {Time} and do not resume");
            Assert.InRange(TimeOf(Assert.IsType<string>(at)), stop, stop + _slack, Comparer<Duration>.Default);
            return;
        }

        Assert.StartsWith("The cluster survives in this run; writes ", verdict, StringComparison.Ordinal);
        Assert.True(report.LastLeader is not null || resumes is not null, "it survives without a leader");
        Duration said = WaitOf(verdict);
        Duration shown = report.Waits.Append(Duration.Zero).Max();
        Assert.True(said >= shown, "the report has a longer wait than the verdict");
        Duration open = report.OpenStop is { } since ? report.Lines[^1].At + resumes!.Value - since : Duration.Zero;
        Assert.True(said >= open - _slack, "the wait at the end is longer than the verdict says");
        Assert.True(said <= Duration.Seconds(1) || said == shown || (open > Duration.Zero && said <= open + _slack),
            "the report does not show the verdict's wait");
    }

    private static void CheckSummary(ReportReader report, string summary)
    {
        ReportedHealth health = report.Lines[^1].Health;
        bool isTroubled = report.End.Contains(", of which ", StringComparison.Ordinal);
        string[] gone =
            [.. LastRoles(report).Where(static one => one.Value == Role.Removed).Select(static one => one.Key).Order()];
        if (summary.Length == 0)
        {
            Assert.Contains(report.Sentences, static one => one.Text.StartsWith("Committed data", StringComparison.Ordinal));
            return;
        }

        Assert.Equal(health == ReportedHealth.NoLeader, summary.StartsWith("There is no leader", StringComparison.Ordinal));
        Assert.Equal(
            health == ReportedHealth.Unhealthy, summary.StartsWith("The cluster is unhealthy", StringComparison.Ordinal));
        Assert.Equal(health == ReportedHealth.NotChecked, summary.StartsWith("A new leader has not", StringComparison.Ordinal));
        if (Find(summary, "(All servers|The remaining servers|throughout)") is not { } claim)
        {
            return;
        }

        Assert.False(isTroubled, "a server is in trouble at the end");
        Assert.Equal(gone, Split(Find(summary, $"^In this run, {Names} (?:is|are) removed")).Order());
        Duration from = Find(summary, $" by {Time}") is { } time ? TimeOf(time) : Duration.Zero;
        AssertEachIfAny(report.Lines.Where(line => RunReport.Round(line.At) > from), static line =>
            Assert.Contains(line.Health, new[] { ReportedHealth.Healthy, ReportedHealth.NotChecked }));
        Assert.DoesNotContain(report.Sentences, one =>
            from > Duration.Zero && one.At > from && Find(one.Text, "(admitted|promote[sd])") is not null);
        if (claim is "All servers" && from == Duration.Zero)
        {
            Assert.DoesNotContain(report.Sentences, static one =>
                Find(one.Text, "(still looks? healthy|unhealthy|failed|has a full disk|no leader)") is not null);
        }
    }

    private static void CheckLeaders(ReportReader report)
    {
        string? leader = null;
        bool isExplained = report.Lines[0] is { At.Nanos: 0, Health: ReportedHealth.NoLeader };
        foreach ((_, string text) in report.Sentences)
        {
            if (Find(text, $"^{Names} stops leading because it ") is { } former)
            {
                Assert.Equal(leader ?? former, former);
                leader = null;
                isExplained = true;
            }
            else if (Find(text, $"^{Names} becomes the leader") is { } next)
            {
                Assert.True(isExplained || Find(text, "(because|operator's request)") is not null, $"no reason: {text}");
                leader = next;
                isExplained = false;
            }
        }

        Assert.Equal(isExplained, report.LastLeader is null);
        Assert.Equal(leader ?? report.LastLeader, report.LastLeader);
        Assert.Equal(report.LastLeader is null, report.Lines[^1].Health == ReportedHealth.NoLeader);
    }

    // The last line follows from the lines before it.
    private static void CheckMembers(ReportReader report)
    {
        foreach ((string name, Role role) in LastRoles(report))
        {
            Assert.Equal((name, role == Role.NonVoter, role == Role.Voter),
                (name, report.LastNonVoters.Contains(name), report.LastVoters.Contains(name)));
        }
    }

    // In the order of the patterns of LastRoles.
    private enum Role
    {
        Removed,
        NonVoter,
        Voter,
    }

    private static Dictionary<string, Role> LastRoles(ReportReader report) => report.LastOf(
        $"^(?:Autopilot removes |(?=.* (?:is|are) (?:removed|down, and no longer .*)$))(?:[Tt]he old identity of )?{Names}",
        $"^(?:Autopilot demotes |(?=.* (?:is|are) (?:demoted|admitted without a vote)$)){Names}",
        $"^(?:Autopilot promotes |(?=.* (?:is|are) (?:promoted|admitted)$)){Names}")
        .ToDictionary(static one => one.Key, static one => (Role)one.Value, StringComparer.Ordinal);

    private static void CheckNames(ReportReader report, string[] names)
    {
        string strange = names[0] switch { "s0" => "({|})", "s1" => @"\b(s0)\b|{", _ => @"\b(s\d+)\b|{" };
        AssertEach(report.Lines, line => Assert.Null(Find(line.Text, strange)));
    }

    // The combined result of several runs agrees with their individual verdicts.
    private static void CheckTogether(RunReport[] runs)
    {
        WhatIfAnswer result = new(runs);
        string[] survivals = [.. runs.Select(static run => new WhatIfAnswer([run]).Verdict)
            .Where(static verdict => verdict.Contains("survives", StringComparison.Ordinal))];
        Assert.Equal($"{survivals.Length}", Find(result.Verdict, @"survives in (\d+) of 2 runs") ?? "0");
        Assert.Equal($"{2 - survivals.Length}", Find(result.Verdict, @"is lost in (\d+) of 2 runs") ?? "0");
        if (survivals.Length > 0)
        {
            Assert.Equal(survivals.Max(WaitOf), WaitOf(result.Verdict));
        }

        foreach (ReportLine line in result.Usual.ShortLines.Concat(result.Worst.ShortLines))
        {
            Assert.InRange(line.At, result.TimesOf(line).Min, result.TimesOf(line).Max, Comparer<Duration>.Default);
        }

        if (result.UsualCount == 2)
        {
            Assert.Equal(Gist(runs[0]), Gist(runs[1]));
            Assert.NotEqual(1, survivals.Length);
        }

        static string Gist(RunReport run) => $"{run.Lines[^1].Health} {new ReportReader(run.Lines).LastVoters.Length}";
    }

    private static Duration WaitOf(string verdict) =>
        (Find(verdict, $"{Time} at worst") ?? Find(verdict, $"(?:writes stop for|longest outage lasts) {Time}")) is { } time
            ? TimeOf(time)
            : Duration.Zero;
}
