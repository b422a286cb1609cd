using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;
using RaftSim.WhatIf.Advisor;
using RaftSim.WhatIf.Reports;
using static System.FormattableString;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>
/// Renders a run as an HTML timeline chart: one row for writes, one for the reported health, and one per server. Styled by
/// lanes.css.
/// </summary>
/// <param name="run">The run.</param>
/// <param name="cluster">Provides the server names.</param>
internal sealed class TimelineChart(RunReport run, ScenarioCluster cluster)
{
    private const int TicksMax = 6;

    private readonly Duration _end = new(Math.Max(1, run.Lines[^1].At.Nanos));

    /// <summary>Returns the chart with its caption.</summary>
    public string Draw(string caption)
    {
        string[] rows =
        [
            Row("writes", Writes()),
            Row("health", run.HealthSamples.Select(SegmentOf)),
            .. run.StateChanges.GroupBy(static change => change.Server).OrderBy(static row => row.Key)
                .Select(row => Row(cluster.NameOf(row.Key), row.Select(static change => SegmentOf(change.At, change.State)))),
            $"<b class=\"corner\"></b><div class=\"ticks\">{string.Concat(Ticks())}</div>",
        ];
        (string Style, string Text)[] legend =
        [
            ("lead", "leader"), ("vote", "voter"), ("wait", "no vote"), ("off", "down or isolated"), ("out", "not a member"),
            ("vote sick", "reported as unhealthy"), ("stop", "no writes or no leader"),
        ];
        return $"<figure class=\"lanes\"><div role=\"img\" aria-label=\"{WhatIfPage.Encode(run.Lines[^1].Text)}\">\n"
            + $"{string.Join('\n', rows)}\n</div><figcaption>{WhatIfPage.Encode(caption)} "
            + string.Join(' ', legend.Select(static one => $"<span><i class=\"{one.Style}\"></i>{one.Text}</span>"))
            + "</figcaption></figure>\n";
    }

    private static RowSegment SegmentOf(HealthSample report) => report.Health switch
    {
        ReportedHealth.NoLeader => new(report.At, "stop", "no leader"),
        ReportedHealth.NotChecked => new(report.At, "out", "not checked"),
        ReportedHealth.Healthy => new(report.At, "fine", $"healthy, tolerance {report.Tolerance}"),
        _ => new(report.At, "warn", $"unhealthy, tolerance {report.Tolerance}"),
    };

    private static RowSegment SegmentOf(Duration at, TimelineStatus state)
    {
        (string style, string text) = state switch
        {
            { Fault: not ServerFault.None } => ("off", FaultCounts.ToKebabCase(state.Fault.ToString()).Replace('-', ' ')),
            { Role: TimelineRole.Leader } => ("lead", "leader"),
            { Role: TimelineRole.Voter } => ("vote", "voter"),
            { Role: TimelineRole.NonVoter } => ("wait", "no vote"),
            _ => ("out", "not a member"),
        };
        return new(at, state.IsUnhealthy ? $"{style} sick" : style, text);
    }

    private IEnumerable<RowSegment> Writes() => run.Events
        .Where(static one => one.Kind is ReportEventKind.WritesStop or ReportEventKind.WritesResume)
        .Select(static one =>
            one.Kind == ReportEventKind.WritesStop ? new RowSegment(one.At, "stop", "stopped") : new(one.At, "fine", "succeed"))
        .Prepend(new(Duration.Zero, "fine", "succeed"));

    private string Row(string name, IEnumerable<RowSegment> changes)
    {
        RowSegment[] all = [.. changes];
        Duration[] ends = [.. all.Skip(1).Select(static next => next.From), _end];
        IEnumerable<string> bars = all.Zip(ends, (one, until) =>
            $"<i class=\"{one.Style}\" style=\"left:{PercentOf(one.From)};width:{PercentOf(until - one.From)}\" "
                + $"title=\"{ReportTable.TimeOf(one.From)} to {ReportTable.TimeOf(until)}: {one.Text}\"><u>{one.Text}</u></i>");
        return $"<b title=\"{WhatIfPage.Encode(name)}\">{WhatIfPage.Encode(name)}</b><div>{string.Concat(bars)}</div>";
    }

    private IEnumerable<string> Ticks()
    {
        Duration minStep = _end / TicksMax;
        int unit = Array.FindLast([1, 5, 30, 60, 600], seconds => seconds == 1 || Duration.Seconds(seconds) <= minStep);
        Duration step = RunbookWait.RoundUp(minStep, unit);
        return Enumerable.Range(0, TicksMax).Select(tick => step * tick).Where(at => at <= _end - minStep)
            .Select(at => $"<i style=\"left:{PercentOf(at)}\">{at}</i>");
    }

    private string PercentOf(Duration time) => Invariant($"{100.0 * time.Nanos / _end.Nanos:0.##}%");

    private sealed record RowSegment(Duration From, string Style, string Text);
}
