using RaftSim.Simulation.Scenarios;
using RaftSim.WhatIf.Reports;
using static System.FormattableString;

namespace RaftSim.Simulation.Tests.Recordings;

/// <summary>The recorded and the predicted times of one event.</summary>
/// <param name="Kind">The kind of event.</param>
/// <param name="Name">The event.</param>
/// <param name="Recorded">Its times in the recorded runs, in ascending order.</param>
/// <param name="Predicted">Its times in the simulated runs, in ascending order; at least one.</param>
/// <param name="Allowance">By how much the medians may differ.</param>
internal sealed record Timing(ReportEventKind Kind, string Name, decimal[] Recorded, decimal[] Predicted, decimal Allowance)
{
    /// <summary>The distance between the medians as a signed fraction of the allowance: from -1 to 1 if they agree.</summary>
    public decimal Error => (Comparison.Median(Recorded) - Comparison.Median(Predicted)) / Allowance;
}

/// <summary>
/// Compares the runs of a recording with the reports of its scenario, by the rules in tests/compat/WhatIf/README.md.
/// </summary>
internal sealed class Comparison
{
    /// <summary>The recorder's precision in seconds: it polls, and gives up a request after this time.</summary>
    public const decimal Margin = 1;

    /// <summary>From this number of recorded times on, their median is checked.</summary>
    public const int SampleMin = 5;

    // A process of RaftSim needs up to this many seconds to start, and a simulated server none.
    private const decimal StartMax = 2;

    private readonly RunSummary[] _predicted;
    private readonly decimal _firstSlowStart;

    /// <summary>Simulates the scenario of the first run. The other runs differ only in the names of the servers.</summary>
    public Comparison(string name, string recording, int seeds)
    {
        RecordedRun[] runs = RecordedRun.ReadAll(recording);
        SimScenario scenario = SimScenario.Parse(runs[0].ScenarioText);
        Name = name;
        _firstSlowStart = runs[0].Actions
            .Where(action => action.Verb is "add" or "restart" && (scenario.Cluster.Product == Product.RaftSim || runs[0].IsBusy))
            .Select(static action => action.At).FirstOrDefault(decimal.MaxValue);
        Recorded = [.. runs.Select(static run => run.Observe())];
        _predicted = [.. Enumerable.Range(1, seeds).Select(seed => RunSummary.Of(Slowed(seed).Tell((ulong)seed), runs[0]))];
        ILookup<string, decimal> predicted = _predicted.SelectMany(static course => course.Times)
            .ToLookup(static one => one.Name, static one => one.At, StringComparer.Ordinal);
        Timings =
        [
            .. Recorded.SelectMany(static course => course.Times).Where(one => predicted.Contains(one.Name))
                .GroupBy(static one => (one.Kind, one.Name), static one => one.At)
                .Select(times => new Timing(
                    times.Key.Kind, times.Key.Name, [.. times.Order()], [.. predicted[times.Key.Name].Order()],
                    Allowance(times.Key.Kind, Median(times)))),
        ];

        // On a busy machine, a start took up to 6 s.
        SimScenario Slowed(int seed) =>
            runs[0].IsBusy && seed % 2 == 0 ? scenario with { StartDelay = Duration.Seconds(seed % 7) } : scenario;

        // 3 s, or 20 % of the time since the latest action.
        decimal Allowance(ReportEventKind kind, decimal at) => Math.Max(3, 0.2m * (kind == ReportEventKind.WritesResume
            ? at
            : at - runs[0].Actions.LastOrDefault(action => action.At <= at).At));
    }

    /// <summary>The name of the scenario.</summary>
    public string Name { get; }

    /// <summary>The number of reports.</summary>
    public int Seeds => _predicted.Length;

    /// <summary>The recorded runs.</summary>
    public IReadOnlyList<RunSummary> Recorded { get; }

    /// <summary>The recorded events that the simulator has, too.</summary>
    public IReadOnlyList<Timing> Timings { get; }

    /// <summary>Returns the median of at least one value.</summary>
    public static decimal Median(IEnumerable<decimal> values)
    {
        decimal[] sorted = [.. values.Order()];
        return (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
    }

    /// <summary>Returns every rule that the recordings of one product break, with figures.</summary>
    public static IEnumerable<string> Misses(IReadOnlyList<Comparison> all) =>
    [
        .. all.SelectMany(static one => one.OutcomeMisses().Concat(one.OrderMisses()).Concat(one.TimeMisses())),

        // One run says little about the median of a time that is spread over 10 s or more, but many scenarios together do.
        .. all.SelectMany(static one => one.Timings).GroupBy(static timing => timing.Kind, static timing => timing.Error)
            .Where(static errors => errors.Count() >= SampleMin && Math.Abs(Median(errors)) > 1)
            .Select(static errors => Invariant($"median: {errors.Key} is off by {Median(errors):0.0} allowances")),
    ];

    /// <summary>
    /// Returns the recorded runs whose outcome is not the most common prediction. If the recorded outcomes differ, an outcome
    /// only needs a tenth of the predictions.
    /// </summary>
    public IEnumerable<string> OutcomeMisses()
    {
        (string usual, int count) =
            _predicted.CountBy(static course => course.Outcome, StringComparer.Ordinal).MaxBy(static one => one.Value);
        bool isMixed = Recorded.DistinctBy(static course => course.Outcome, StringComparer.Ordinal).Skip(1).Any();
        return Recorded.Where(course => isMixed ? Like(course) * 10 < Seeds : Like(course) < count).Select(course =>
            Invariant($"outcome: {Name} ends with {course.Outcome}, but {count} of {_predicted.Length} reports with {usual}"));

        int Like(RunSummary run) => _predicted.Count(report => report.Outcome.Equals(run.Outcome, StringComparison.Ordinal));
    }

    private IEnumerable<string> OrderMisses() => Recorded
        .Where(course => !_predicted.Any(report => course.HasOrderOf(report, Margin)))
        .Select(course => $"order: no report of {Name} has {course}; the first has {_predicted[0]}");

    private IEnumerable<string> TimeMisses()
    {
        foreach (Timing timing in Timings)
        {
            decimal[] predicted = timing.Predicted;
            string beside = Invariant($"predicted {predicted[0]:0.0} to {predicted[^1]:0.0}, median {Median(predicted):0.0}");
            foreach (decimal time in timing.Recorded.Where(time => time < predicted[0] - Margin || time > Latest(time)))
            {
                yield return Invariant($"range: {Name}, {timing.Name}: recorded {time:0.0}, {beside}");
            }

            if (timing.Recorded.Length >= SampleMin && Math.Abs(timing.Error) > 1)
            {
                yield return Invariant($"median: {Name}, {timing.Name}: recorded {Median(timing.Recorded):0.0}, {beside}");
            }

            decimal Latest(decimal time) => predicted[^1] + Margin + (time > _firstSlowStart ? StartMax : 0);
        }
    }
}
