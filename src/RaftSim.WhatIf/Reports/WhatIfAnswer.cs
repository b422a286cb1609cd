using RaftSim.Simulation;

namespace RaftSim.WhatIf.Reports;

/// <summary>The result of running one scenario under many seeds: the typical run and the worst run.</summary>
internal sealed class WhatIfAnswer
{
    private readonly RunReport[] _sorted;
    private readonly bool _worstHasTypicalOutcome;

    /// <summary>Aggregates the reports of all runs. Throws <see cref="ArgumentException"/> if there are none.</summary>
    public WhatIfAnswer(IEnumerable<RunReport> reports)
    {
        ArgumentNullException.ThrowIfNull(reports);

        // The worst run must be the one that the grade describes.
        _sorted =
        [
            .. reports.OrderBy(static run => run.Result.Violation is not null)
                .ThenBy(static run => !run.Survives)
                .ThenBy(static run => run.HasDataLoss)
                .ThenBy(static run => run.Broken.Count)
                .ThenBy(static run => run.IsDegraded)
                .ThenByDescending(static run => (run.After.Tolerance, run.After.Voters))
                .ThenByDescending(static run => (run.Lowest.Tolerance, run.Lowest.Voters))
                .ThenBy(static run => run.Lines[^1].Health == ReportedHealth.NoLeader)
                .ThenBy(static run => RunReport.Round(run.Standstill))
                .ThenBy(static run => Seconds(run.Leaderless))
                .ThenBy(static run => Seconds(run.OnTheBrink))
                .ThenBy(static run => Seconds(run.HealthyFrom ?? SimWorld.DurationMax))
                .ThenByDescending(static run => run.Seed),
        ];
        if (_sorted.Length == 0)
        {
            throw new ArgumentException("must have at least one report", nameof(reports));
        }

        RunReport[] modalRuns =
            [.. _sorted.GroupBy(RunComparison.OutcomeKey, StringComparer.Ordinal).MaxBy(static group => group.Count())!];
        Usual = modalRuns[modalRuns.Length / 2];
        UsualCount = modalRuns.Length;
        _worstHasTypicalOutcome = ReferenceEquals(modalRuns[^1], Worst);
    }

    /// <summary>The number of runs.</summary>
    public int Count => _sorted.Length;

    /// <summary>All runs, from best to worst.</summary>
    public IReadOnlyList<RunReport> FromBest => _sorted;

    /// <summary>The typical run: the median of the runs with the most frequent outcome.</summary>
    public RunReport Usual { get; }

    /// <summary>The number of runs with the most frequent outcome.</summary>
    public int UsualCount { get; }

    /// <summary>
    /// The worst run. The criteria, in order: a violation, a lost cluster, most unmet expectations, the lowest resilience at the
    /// end and at any time, no leader at the end, the longest time without writes, without a leader, and without failure
    /// tolerance, and the slowest recovery.
    /// </summary>
    public RunReport Worst => _sorted[^1];

    /// <summary>Whether the worst run has the events of the typical one, in the same order and at about the same times.</summary>
    public bool IsWorstUsual => _worstHasTypicalOutcome && RunComparison.AreSimilar(Usual, Worst);

    /// <summary>The number of runs in which the cluster survives.</summary>
    internal int SurvivorCount => _sorted.Count(static run => run.Survives);

    /// <summary>The number of runs with an unmet expectation.</summary>
    internal int UnmetExpectationCount => _sorted.Count(static run => run.Broken.Count > 0);

    /// <summary>The range of the longest write outages in the runs that survive; null if none does.</summary>
    internal TimeRange? Outages => SurvivorCount == 0
        ? null
        : TimeRange.Of(_sorted.Where(static run => run.Survives).Select(static run => run.Standstill));

    /// <summary>One line: whether the cluster survives, in how many runs, and for how long writes stop.</summary>
    internal string Verdict => new ReportSummary(_sorted).Verdict();

    /// <summary>The grade, determined by the worst runs.</summary>
    internal Grade Grade => new(_sorted);

    /// <summary>Sentences about the health in which the runs end.</summary>
    internal IReadOnlyList<string> Summary => new ReportSummary(_sorted).Health();

    // The times of each event, by its name, in all runs that have it.
    private ILookup<string, Duration> Times => field ??= _sorted
        .SelectMany(static run => RunComparison.NamesOf(run).Zip(run.Events))
        .ToLookup(static one => one.First, static one => one.Second.At, StringComparer.Ordinal);

    private string[] UsualNames => field ??= RunComparison.NamesOf(Usual);

    private string[] WorstNames => field ??= RunComparison.NamesOf(Worst);

    // By reference, because the worst run may have an equal line.
    private ILookup<object, ReportLine> UsualLines => field ??=
        Usual.Lines.Concat(Usual.ShortLines).ToLookup(static object (line) => line, ReferenceEqualityComparer.Instance);

    /// <summary>
    /// Returns when the events of a line of <see cref="Usual"/> or <see cref="Worst"/> happen in all runs that have them. The
    /// median is that of its first event.
    /// </summary>
    internal TimeRange TimesOf(ReportLine line)
    {
        if (line.Events.Equals(default))
        {
            return TimeRange.Of(_sorted.Select(static run => run.Lines[^1].At));
        }

        (RunReport run, string[] names) = UsualLines.Contains(line) ? (Usual, UsualNames) : (Worst, WorstNames);
        TimeRange[] ranges =
        [
            .. names[line.Events].Zip(run.Events.Take(line.Events))
                .Where((one, at) => at == 0 || IsMainEvent(one.Second))
                .Select(one => TimeRange.Of(Times[one.First])),
        ];
        return new(ranges.Min(static range => range.Min), ranges[0].Median, ranges.Max(static range => range.Max));

        bool IsMainEvent(ReportEvent item) =>
            item.Template.Length > 0 && item.Kind != ReportEventKind.Remark && item.At < line.At + ReportLines.MergeWindow;
    }

    private static long Seconds(Duration time) => time.Nanos / Duration.Seconds(1).Nanos;
}
