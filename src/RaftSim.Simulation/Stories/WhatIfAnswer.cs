namespace RaftSim.Simulation.Stories;

/// <summary>The stories of one question under many seeds: how it usually goes, and how it goes in the worst case.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class WhatIfAnswer
{
    private readonly RunStory[] _fromBest;
    private readonly RunStory[] _likeUsual;
    private readonly RunStory[] _likeWorst;

    /// <summary>Takes the stories of all runs; at least one, or <see cref="ArgumentException"/>.</summary>
    public WhatIfAnswer(IEnumerable<RunStory> stories)
    {
        ArgumentNullException.ThrowIfNull(stories);

        // The verdict names the longest wait, so the worst run must be the one that shows it.
        _fromBest =
        [
            .. stories.OrderBy(static story => story.Result.Violation is not null)
                .ThenBy(static story => !story.Survives)
                .ThenBy(static story => story.LosesData)
                .ThenBy(static story => story.Broken.Count)
                .ThenBy(static story => story.Lines[^1].Health == StoryHealth.NoLeader)
                .ThenBy(static story => RunStory.Round(story.Standstill))
                .ThenBy(static story => Seconds(story.Leaderless))
                .ThenBy(static story => Seconds(story.OnTheBrink))
                .ThenBy(static story => Seconds(story.HealthyFrom ?? SimWorld.DurationMax))
                .ThenByDescending(static story => story.Seed),
        ];
        if (_fromBest.Length == 0)
        {
            throw new ArgumentException("must have at least one story", nameof(stories));
        }

        RunStory[][] outcomes =
            [.. _fromBest.GroupBy(StoryCourse.Of, StringComparer.Ordinal).Select(static group => group.ToArray())];
        _likeUsual = outcomes.MaxBy(static runs => runs.Length)!;
        _likeWorst = Array.Find(outcomes, runs => ReferenceEquals(runs[^1], Worst))!;
        Usual = _likeUsual[_likeUsual.Length / 2];
        UsualCount = _likeUsual.Length;
    }

    /// <summary>How many runs there are.</summary>
    public int Count => _fromBest.Length;

    /// <summary>All of them, the best first.</summary>
    public IReadOnlyList<RunStory> FromBest => _fromBest;

    /// <summary>The middle one of those that have the most frequent course.</summary>
    public RunStory Usual { get; }

    /// <summary>How many runs have that course.</summary>
    public int UsualCount { get; }

    /// <summary>
    /// The worst: with a violation, a lost cluster, most unmet expectations, no leader in the end, the longest time without
    /// writes, without a leader, and in which one more failure would have stopped the cluster, the longest way back to health.
    /// </summary>
    public RunStory Worst => _fromBest[^1];

    /// <summary>Whether the worst run has the events of the usual one, in the same order and at about the same times.</summary>
    public bool IsWorstUsual => ReferenceEquals(_likeUsual, _likeWorst) && StoryCourse.AreAlike(Usual, Worst);

    /// <summary>The number of runs in which the cluster survives.</summary>
    internal int SurvivorCount => _fromBest.Count(static story => story.Survives);

    /// <summary>The number of runs with an unmet expectation.</summary>
    internal int BrokenCount => _fromBest.Count(static story => story.Broken.Count > 0);

    /// <summary>For how long writes stop in the runs that survive; null if none does.</summary>
    internal TimeRange? Standstills => SurvivorCount == 0
        ? null
        : TimeRange.Of(_fromBest.Where(static story => story.Survives).Select(static story => story.Standstill));

    /// <summary>One line: whether the cluster survives, in how many runs, and for how long writes stop.</summary>
    internal string Verdict => new StorySummary(_fromBest).Verdict();

    /// <summary>Sentences about the health in which the runs end.</summary>
    internal IReadOnlyList<string> Summary => new StorySummary(_fromBest).Health();

    /// <summary>Returns the time of a line of <see cref="Usual"/> or <see cref="Worst"/> in the runs with that outcome.</summary>
    internal TimeRange TimesOf(StoryLine line)
    {
        bool isUsual = Usual.Lines.Concat(Usual.ShortLines).Any(own => ReferenceEquals(own, line));
        (RunStory story, RunStory[] alike) = isUsual ? (Usual, _likeUsual) : (Worst, _likeWorst);
        return TimeRange.Of(line.Events.Equals(default)
            ? alike.Select(static run => run.Lines[^1].At)
            : StoryCourse.TimesOf(story, line.Events.Start.Value, alike));
    }

    private static long Seconds(Duration time) => time.Nanos / Duration.Seconds(1).Nanos;
}
