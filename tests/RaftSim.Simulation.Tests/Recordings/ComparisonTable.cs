using RaftSim.WhatIf.Reports;
using static System.FormattableString;

namespace RaftSim.Simulation.Tests.Recordings;

/// <summary>Writes the tables of tests/compat/WhatIf/README.md that show recorded times beside predicted ones.</summary>
internal static class ComparisonTable
{
    private static readonly (ReportEventKind Kind, string Title)[] _columns =
    [
        (ReportEventKind.WritesResume, "writes wait"), (ReportEventKind.NewLeader, "new leader"),
        (ReportEventKind.Unhealthy, "unhealthy"), (ReportEventKind.Removed, "removed"), (ReportEventKind.Promoted, "gets a vote"),
    ];

    /// <summary>Returns the page with the table between the two comments that name these recordings.</summary>
    public static string Into(string page, string kind, IReadOnlyList<Comparison> all)
    {
        string mark = $"<!-- recordings: {kind} -->\n";
        string[] parts = page.Split(mark);
        Assert.True(parts.Length == 3, $"the page must have this line before and after the table: {mark}");
        Timing[] timings =
            [.. all.SelectMany(static one => one.Timings).Where(static one => one.Kind != ReportEventKind.WritesResume)];
        int within = timings.Sum(static one => one.Recorded.Count(time => time >= one.Predicted[0] && time <= one.Predicted[^1]));
        int times = timings.Sum(static one => one.Recorded.Length);
        string[] lines =
        [
            Invariant($"{within} of {times} recorded events are within the predicted range even without the margin, ")
                + Invariant($"and {timings.Count(static one => Math.Abs(one.Error) <= 1)} of {timings.Length} medians agree."),
            "",
            Row(["scenario", "runs", "in the end", .. _columns.Select(static column => column.Title)]),
            $"|{string.Concat(Enumerable.Repeat("---|", _columns.Length + 3))}",
            .. all.Select(static one => Row(
            [
                one.Name, Invariant($"{one.Recorded.Count}"), one.Recorded[0].ShortOutcome,
                .. _columns.Select(column => Cell(one.Timings.FirstOrDefault(timing => timing.Kind == column.Kind))),
            ])),
        ];
        return string.Join(mark, parts[0], $"{string.Join('\n', lines)}\n\n", parts[2]);
    }

    private static string Row(string[] cells) => $"| {string.Join(" | ", cells)} |".Replace("  ", " ", StringComparison.Ordinal);

    private static string Cell(Timing? timing)
    {
        if (timing is null)
        {
            return "";
        }

        string recorded = Round(Comparison.Median(timing.Recorded)) + (Math.Abs(timing.Error) > 1 ? "†" : "");
        string first = Round(timing.Predicted[0]);
        string last = Round(timing.Predicted[^1]);
        string range = first.Equals(last, StringComparison.Ordinal) ? "" : $" ({first}–{last})";
        return $"{recorded} / {Round(Comparison.Median(timing.Predicted))}{range}";

        static string Round(decimal time) => time < 9.95m ? Invariant($"{time:0.0}") : Invariant($"{time:0}");
    }
}
