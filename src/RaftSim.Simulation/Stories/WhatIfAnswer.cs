namespace RaftSim.Simulation.Stories;

/// <summary>The stories of one question under many seeds: how it usually goes, and how it goes in the worst case.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class WhatIfAnswer
{
    private readonly RunStory[] _fromBest;

    /// <summary>Takes the stories of all runs; at least one, or <see cref="ArgumentException"/>.</summary>
    public WhatIfAnswer(IEnumerable<RunStory> stories)
    {
        ArgumentNullException.ThrowIfNull(stories);

        // Whole seconds: an election that takes a moment longer does not make a run worse.
        _fromBest =
        [
            .. stories.OrderBy(static story => story.Result.Violation is not null)
                .ThenBy(static story => story.Broken.Count)
                .ThenBy(static story => story.Lines[^1].Health == StoryHealth.NoLeader)
                .ThenBy(static story => Seconds(story.Standstill > story.Leaderless ? story.Standstill : story.Leaderless))
                .ThenBy(static story => Seconds(story.OnTheBrink))
                .ThenBy(static story => Seconds(story.HealthyFrom ?? SimWorld.DurationMax))
                .ThenByDescending(static story => story.Seed),
        ];
        if (_fromBest.Length == 0)
        {
            throw new ArgumentException("must have at least one story", nameof(stories));
        }

        RunStory[] most = _fromBest.GroupBy(static story => story.Course, StringComparer.Ordinal)
            .OrderByDescending(static group => group.Count()).First().ToArray();
        Usual = most[most.Length / 2];
        UsualCount = most.Length;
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
    /// The worst: with a broken promise, most unmet expectations, no leader in the end, the longest time without writes or a
    /// leader, the longest time in which one more failure would have stopped the cluster, the longest way back to health.
    /// </summary>
    public RunStory Worst => _fromBest[^1];

    /// <summary>Whether the worst run has the usual course, and is only slower.</summary>
    public bool IsWorstUsual => string.Equals(Worst.Course, Usual.Course, StringComparison.Ordinal);

    private static long Seconds(Duration time) => time.Nanos / Duration.Seconds(1).Nanos;
}
