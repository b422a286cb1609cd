using RaftSim.Cli.Commands.WhatIf;
using RaftSim.Simulation.Scenarios;
using RaftSim.Simulation.Stories;

namespace RaftSim.Cli.Advisor;

/// <summary>A what-if scenario with its result.</summary>
/// <param name="Question">The scenario.</param>
/// <param name="Answer">The runs that were completed.</param>
/// <param name="Planned">The number of runs that were requested.</param>
internal sealed record WhatIfOutcome(AskedQuestion Question, WhatIfAnswer Answer, int Planned)
{
    /// <summary>The remedies; null if none were tried.</summary>
    public Advice? Advice { get; init; }

    /// <summary>
    /// What an undetected server failure would change; null if the cluster has ruled that out, or is lost anyway.
    /// </summary>
    public string? Caveat { get; init; }

    /// <summary>Whether the runs survive, but an undetected server failure could lose the cluster.</summary>
    public bool IsUncertain { get; init; }

    /// <summary>The grade, which is "may be lost" if a gap in the cluster's health report could change the verdict.</summary>
    public GradeLevel Level => IsUncertain ? GradeLevel.MayBeLost : Answer.Grade.Level;

    /// <summary>The grade with its reason.</summary>
    public string Headline => IsUncertain
        ? "May be lost. The cluster's health report is incomplete: try again, or check that all servers are up."
        : Answer.Grade.Headline;

    /// <summary>Whether some runs are missing because of an interruption.</summary>
    public bool IsPartial => Answer.Count < Planned;

    /// <summary>Whether the cluster survives in every run.</summary>
    public bool Survives => Answer.SurvivorCount == Answer.Count;

    /// <summary>Whether it also meets every expectation.</summary>
    public bool Passes => !Answer.FromBest.Any(Fails);

    /// <summary>The notice for a partial result; null for a complete one.</summary>
    public string? Interruption => IsPartial ? $"Partial result: interrupted after {Answer.Count} of {Planned} runs." : null;

    /// <summary>The sentence about failed expectations; null if there are none.</summary>
    public string? Unexpected => Answer.FromBest.LastOrDefault(static story => story.Broken.Count > 0) is { } worst
        ? $"Not as expected in {Answer.BrokenCount} of {Answer.Count} runs: {worst.Broken[0]}."
        : null;

    /// <summary>The run reports to show: the only one, or the most common one and the worst, if that differs.</summary>
    public IEnumerable<ShownStory> Stories
    {
        get
        {
            if (Answer.Count == 1)
            {
                yield return new($"Seed {Answer.Usual.Seed}", Answer.Usual.Lines, null);
                yield break;
            }

            string usual = $"The most common outcome, in {Answer.UsualCount} of {Answer.Count} runs";
            yield return new(usual, Answer.Usual.ShortLines, Answer.TimesOf);
            if (!Answer.IsWorstUsual)
            {
                string worst = $"The worst of {Answer.Count} runs, seed {Answer.Worst.Seed}";
                yield return new(worst, Answer.Worst.ShortLines, Answer.TimesOf);
            }
        }
    }

    /// <summary>Returns whether a run loses the cluster or fails an expectation.</summary>
    public static bool Fails(RunStory story) => !story.Survives || story.Broken.Count > 0;

    /// <summary>Runs a scenario; returns null if it is interrupted before any run is complete.</summary>
    public static WhatIfOutcome? Of(WhatIfSubject subject, AskedQuestion question, WhatIfRuns runs, string label)
    {
        ulong[] seeds = SeedList.Of(question.Arguments);
        if (runs.Run(_ => question.Scenario, seeds, label) is not [_, ..] stories)
        {
            return null;
        }

        WhatIfOutcome outcome = new(question, new(stories), seeds.Length);
        bool isUnsure = subject.MayHideDeath && outcome.Answer.Grade.Level != GradeLevel.Lost;
        return isUnsure ? outcome.TryDeaths(runs) : outcome;
    }

    /// <summary>Returns the outcome with advice, if it needs any. A loss that the scenario expects needs none.</summary>
    public WhatIfOutcome Advised(WhatIfSubject subject, WhatIfRuns runs)
    {
        bool isAsExpected = Answer.BrokenCount == 0 && Question.Lines.Any(line => line.At == Question.Scenario.Duration
            && line.Words is ["expect", "no-leader", ..] or ["expect", "no", "leader", ..]);
        return Passes || isAsExpected || IsPartial || Question.Arguments.Has(WhatIfOptions.NoAdvice)
            ? this
            : this with { Advice = new RemedySearch(subject, this, runs).Run() };
    }

    // Reruns the scenario once per follower, assuming that this follower has just failed.
    private WhatIfOutcome TryDeaths(WhatIfRuns runs)
    {
        ScenarioCluster cluster = Question.Scenario.Cluster;
        (string? name, Grade? worst) = Question.Living.Where(server => server != cluster.Leader)
            .Select(server => (Name: cluster.NameOf(server), Stories: runs.Run(
                _ => Question.Scenario with { Cluster = cluster.With(server, static one => one with { HasJustDied = true }) },
                SeedList.Own(20), $"without {cluster.NameOf(server)}")))
            .Where(static one => one.Stories.Length > 0).Select(static one => (one.Name, Grade: new Grade(one.Stories)))
            .OrderByDescending(static one => one.Grade.Level).FirstOrDefault();
        string change = worst?.Level > Answer.Grade.Level
            ? $"If {name} were already dead, the verdict would change: {worst.Headline}"
            : "If one were already dead, the verdict would not change.";
        return worst is null || runs.IsInterrupted ? this : this with
        {
            Caveat = $"The cluster does not show whether all its servers are up. {change}",
            IsUncertain = Survives && worst.Level >= GradeLevel.MayBeLost,
        };
    }
}
