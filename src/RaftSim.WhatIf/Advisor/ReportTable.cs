using System.Globalization;
using RaftSim.WhatIf.Reports;

namespace RaftSim.WhatIf.Advisor;

/// <summary>The report of a run, formatted as a table.</summary>
/// <param name="Heading">Identifies the run.</param>
/// <param name="Seed">The seed of the run.</param>
/// <param name="Lines">The lines.</param>
/// <param name="TimesOf">Returns a line's time range across all runs that have its events; null for a single-run report.</param>
internal sealed record ReportTable(
    string Heading, ulong Seed, IReadOnlyList<ReportLine> Lines, Func<ReportLine, TimeRange>? TimesOf)
{
    /// <summary>The titles of the columns.</summary>
    public string[] Titles => TimesOf is null
        ? ["Time", "Health", "Tolerance", "What happens"]
        : ["Time", "Range", "Health", "Tolerance", "What happens"];

    /// <summary>The column with the health.</summary>
    public int HealthColumn => Titles.Length - 3;

    /// <summary>The cells of each line.</summary>
    public IEnumerable<string[]> Rows => Lines.Select(RowOf);

    /// <summary>Formats a time for a report.</summary>
    public static string TimeOf(Duration time) => RunReport.Round(time).ToString();

    /// <summary>Returns the label of a health state.</summary>
    public static string LabelOf(ReportedHealth health) => health switch
    {
        ReportedHealth.Healthy => "healthy",
        ReportedHealth.Unhealthy => "unhealthy",
        ReportedHealth.NotChecked => "not checked",
        _ => "no leader",
    };

    private string[] RowOf(ReportLine line) => TimesOf is null
        ? [TimeOf(line.At), LabelOf(line.Health), ToleranceOf(line), line.Text]
        : [TimeOf(line.At), TimesOf(line).ToString(), LabelOf(line.Health), ToleranceOf(line), line.Text];

    private static string ToleranceOf(ReportLine line) => line switch
    {
        { Health: ReportedHealth.NoLeader } => "-",
        { Health: ReportedHealth.NotChecked } => string.Create(CultureInfo.InvariantCulture, $"- (really {line.RealTolerance})"),
        _ when line.RealTolerance < line.FailureTolerance =>
            string.Create(CultureInfo.InvariantCulture, $"{line.FailureTolerance} (really {line.RealTolerance})"),
        _ => line.FailureTolerance.ToString(CultureInfo.InvariantCulture),
    };
}
