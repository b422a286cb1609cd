using RaftSim.Simulation.Scenarios;
using RaftSim.WhatIf.Reports;

namespace RaftSim.WhatIf.Advisor;

/// <summary>A what-if scenario with its result.</summary>
/// <param name="WhatIf">The scenario.</param>
/// <param name="Result">The runs that were completed.</param>
/// <param name="PlannedRuns">The number of runs that were requested.</param>
internal sealed record WhatIfOutcome(WhatIfScenario WhatIf, WhatIfAnswer Result, int PlannedRuns)
{
    /// <summary>The remedies; null if none were tried.</summary>
    public Advice? Advice { get; init; }

    /// <summary>How to bring back a lost or weakened cluster; null if there is nothing to say.</summary>
    public Recovery? Recovery { get; init; }

    /// <summary>The run of the last table of <see cref="Reports"/>. A page draws it, and the recovery continues it.</summary>
    public RunReport ShownRun => Result.IsWorstUsual ? Result.Usual : Result.Worst;

    /// <summary>How a sentence refers to <see cref="ShownRun"/>.</summary>
    public string NameOfShownRun => Result switch
    {
        { Count: 1 } => $"seed {ShownRun.Seed}",
        { IsWorstUsual: true } => $"the most common outcome (seed {ShownRun.Seed})",
        _ => $"the worst run (seed {ShownRun.Seed})",
    };

    /// <summary>
    /// What an undetected server failure would change; null if the cluster has ruled that out, or is lost anyway.
    /// </summary>
    public string? Caveat { get; init; }

    /// <summary>Whether the runs survive, but an undetected server failure could lose the cluster.</summary>
    public bool IsUncertain { get; init; }

    /// <summary>The grade, which is "may be lost" if a gap in the cluster's health report could change the verdict.</summary>
    public GradeLevel Level => IsUncertain ? GradeLevel.MayBeLost : Result.Grade.Level;

    /// <summary>The grade with its reason.</summary>
    public string Headline => IsUncertain
        ? "May be lost. The cluster's health report is incomplete: try again, or check that all servers are up."
        : Result.Grade.Headline;

    /// <summary>Whether some runs are missing because of an interruption.</summary>
    public bool IsPartial => Result.Count < PlannedRuns;

    /// <summary>Whether the cluster survives in every run.</summary>
    public bool Survives => Result.SurvivorCount == Result.Count;

    /// <summary>Whether it also meets every expectation.</summary>
    public bool Passes => !Result.FromBest.Any(Fails);

    /// <summary>The notice for a partial result; null for a complete one.</summary>
    public string? InterruptionNotice =>
        IsPartial ? $"Partial result: interrupted after {Result.Count} of {PlannedRuns} runs." : null;

    /// <summary>The notice that the grade may be due only to the end of the runs; null if it is not.</summary>
    public string? EarlyEndNotice
    {
        get
        {
            Duration needed = RunLength.Needed(WhatIf);
            bool mayPromote = Level == GradeLevel.Weakened && needed > WhatIf.Scenario.Duration
                && Result.FromBest.Any(static run => run.IsDegraded && run.NonVoters.Except(run.Down).Any());
            return mayPromote
                ? $"Autopilot may not have finished when the run ends. To see its result, run it with --duration {needed}."
                : null;
        }
    }

    /// <summary>The sentence about failed expectations; null if there are none.</summary>
    public string? ExpectationFailure => Result.FromBest.LastOrDefault(static report => report.Broken.Count > 0) is { } worst
        ? $"Not as expected in {Result.UnmetExpectationCount} of {Result.Count} runs: {worst.Broken[0]}."
        : null;

    /// <summary>The run reports to show: the only one, or the most common one and the worst, if that differs.</summary>
    public IEnumerable<ReportTable> Reports
    {
        get
        {
            if (Result.Count == 1)
            {
                yield return new($"Seed {Result.Usual.Seed}", Result.Usual.Seed, Result.Usual.Lines, null);
                yield break;
            }

            string mostCommon = $"The most common outcome, in {Result.UsualCount} of {Result.Count} runs";
            yield return new(mostCommon, Result.Usual.Seed, Result.Usual.ShortLines, Result.TimesOf);
            if (!Result.IsWorstUsual)
            {
                string worst = $"The worst of {Result.Count} runs, seed {Result.Worst.Seed}";
                yield return new(worst, Result.Worst.Seed, Result.Worst.ShortLines, Result.TimesOf);
            }
        }
    }

    /// <summary>Returns whether a run loses the cluster or fails an expectation.</summary>
    public static bool Fails(RunReport report) => !report.Survives || report.Broken.Count > 0;

    /// <summary>Runs a scenario; returns null if it is interrupted before any run is complete.</summary>
    public static WhatIfOutcome? Of(IWhatIfInput input, WhatIfScenario whatIf, IWhatIfRunner runner, string label)
    {
        ulong[] seeds = whatIf.Seeds;
        if (runner.Run(_ => whatIf.Scenario, seeds, label) is not [_, ..] reports)
        {
            return null;
        }

        WhatIfOutcome outcome = new(whatIf, new(reports), seeds.Length);
        bool mayHideFailure = input.MayMissRecentFailure && outcome.Result.Grade.Level != GradeLevel.Lost;
        return mayHideFailure ? outcome.CheckUndetectedFailures(runner) : outcome;
    }

    /// <summary>Returns the outcome with its recovery, if it needs one.</summary>
    public WhatIfOutcome WithRecovery(IWhatIfRunner runner) =>
        IsPartial || WhatIf.Arguments.Has(OptionNames.NoAdvice) ? this : this with { Recovery = Recovery.Of(this, runner) };

    /// <summary>Returns the outcome with advice, if it needs any. A loss that the scenario expects needs none.</summary>
    public WhatIfOutcome WithAdvice(IWhatIfInput input, IWhatIfRunner runner)
    {
        IEnumerable<TimedLine> lastLines = WhatIf.Lines.Where(line => line.At == WhatIf.Scenario.Duration);
        bool isAsExpected = Result.UnmetExpectationCount == 0
            && lastLines.Any(static line => line.Tokens is ["expect", "no-leader", ..] or ["expect", "no", "leader", ..]);
        return Passes || isAsExpected || IsPartial || WhatIf.Arguments.Has(OptionNames.NoAdvice)
            ? this
            : this with { Advice = new RemedySearch(input, this, runner).Run() };
    }

    // Reruns the scenario once per distinct follower, assuming that this follower has just failed.
    private WhatIfOutcome CheckUndetectedFailures(IWhatIfRunner runner)
    {
        ScenarioCluster cluster = WhatIf.Scenario.Cluster;
        List<(string Name, Grade Grade)> grades = [];
        foreach (int follower in WhatIf.DistinctFollowers)
        {
            if (RunWithout(follower) is { Length: > 0 } reports)
            {
                grades.Add((cluster.NameOf(follower), new Grade(reports)));
            }
        }

        if (grades.Count == 0 || runner.IsInterrupted)
        {
            return this;
        }

        (string name, Grade worst) = grades.MaxBy(static one => one.Grade.Level);
        string change = worst.Level > Result.Grade.Level
            ? $"If {name} were already dead, the verdict would change: {worst.Headline}"
            : "If one were already dead, the verdict would not change.";
        return this with
        {
            Caveat = $"The cluster does not show whether all its servers are up. {change}",
            IsUncertain = Survives && worst.Level >= GradeLevel.MayBeLost,
        };

        RunReport[] RunWithout(int server)
        {
            ScenarioCluster degraded = cluster.With(server, static one => one with { HasJustFailed = true });
            string label = $"without {cluster.NameOf(server)}";
            return runner.Run(_ => WhatIf.Scenario with { Cluster = degraded }, WhatIfScenario.AuxiliarySeeds(20), label);
        }
    }
}
