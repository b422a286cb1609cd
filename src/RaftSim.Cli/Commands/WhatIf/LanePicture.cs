using RaftSim.Cli.Advisor;
using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;
using RaftSim.Simulation.Stories;
using static System.FormattableString;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>
/// Renders a run as an HTML swimlane chart: one lane for writes, one for the reported health, and one per server. Styled by
/// lanes.css.
/// </summary>
/// <param name="story">The run.</param>
/// <param name="cluster">Provides the server names.</param>
internal sealed class LanePicture(RunStory story, ScenarioCluster cluster)
{
    private const int TicksMax = 6;

    private readonly Duration _end = new(Math.Max(1, story.Lines[^1].At.Nanos));

    /// <summary>Returns the chart with its caption.</summary>
    public string Draw(string caption)
    {
        string[] lanes =
        [
            Lane("writes", Writes()),
            Lane("health", story.Reports.Select(Show)),
            .. story.Lanes.GroupBy(static change => change.Server).OrderBy(static lane => lane.Key)
                .Select(lane => Lane(cluster.NameOf(lane.Key), lane.Select(static change => Show(change.At, change.State)))),
            $"<b class=\"corner\"></b><div class=\"ticks\">{string.Concat(Ticks())}</div>",
        ];
        (string Style, string Text)[] legend =
        [
            ("lead", "leader"), ("vote", "voter"), ("wait", "no vote"), ("off", "down or isolated"), ("out", "not a member"),
            ("vote sick", "reported as unhealthy"), ("stop", "no writes or no leader"),
        ];
        return $"<figure class=\"lanes\"><div role=\"img\" aria-label=\"{WhatIfPage.Encode(story.Lines[^1].Text)}\">\n"
            + $"{string.Join('\n', lanes)}\n</div><figcaption>{WhatIfPage.Encode(caption)} "
            + string.Join(' ', legend.Select(static one => $"<span><i class=\"{one.Style}\"></i>{one.Text}</span>"))
            + "</figcaption></figure>\n";
    }

    private static Stretch Show(StoryReport report) => report.Health switch
    {
        StoryHealth.NoLeader => new(report.At, "stop", "no leader"),
        StoryHealth.Healthy => new(report.At, "fine", $"healthy, tolerance {report.Tolerance}"),
        _ => new(report.At, "warn", $"unhealthy, tolerance {report.Tolerance}"),
    };

    private static Stretch Show(Duration at, LaneState state)
    {
        (string style, string text) = state switch
        {
            { Trouble: not Trouble.None } => ("off", FaultCounts.Kebab(state.Trouble.ToString()).Replace('-', ' ')),
            { Role: LaneRole.Leader } => ("lead", "leader"),
            { Role: LaneRole.Voter } => ("vote", "voter"),
            { Role: LaneRole.NonVoter } => ("wait", "no vote"),
            _ => ("out", "not a member"),
        };
        return new(at, state.IsUnhealthy ? $"{style} sick" : style, text);
    }

    private IEnumerable<Stretch> Writes() => story.Events
        .Where(static one => one.Kind is StoryEventKind.WritesStop or StoryEventKind.WritesResume)
        .Select(static one =>
            one.Kind == StoryEventKind.WritesStop ? new Stretch(one.At, "stop", "stopped") : new(one.At, "fine", "succeed"))
        .Prepend(new(Duration.Zero, "fine", "succeed"));

    private string Lane(string name, IEnumerable<Stretch> changes)
    {
        Stretch[] all = [.. changes];
        IEnumerable<string> bars = all.Zip([.. all.Skip(1).Select(static next => next.From), _end], (one, until) =>
            $"<i class=\"{one.Style}\" style=\"left:{Share(one.From)};width:{Share(until - one.From)}\" "
                + $"title=\"{ShownStory.TimeOf(one.From)} to {ShownStory.TimeOf(until)}: {one.Text}\"><u>{one.Text}</u></i>");
        return $"<b title=\"{WhatIfPage.Encode(name)}\">{WhatIfPage.Encode(name)}</b><div>{string.Concat(bars)}</div>";
    }

    private IEnumerable<string> Ticks()
    {
        Duration least = _end / TicksMax;
        int unit = Array.FindLast([1, 5, 30, 60, 600], seconds => seconds == 1 || Duration.Seconds(seconds) <= least);
        Duration step = RunbookWait.RoundUp(least, unit);
        return Enumerable.Range(0, TicksMax).Select(tick => step * tick).Where(at => at <= _end - least)
            .Select(at => $"<i style=\"left:{Share(at)}\">{at}</i>");
    }

    private string Share(Duration time) => Invariant($"{100.0 * time.Nanos / _end.Nanos:0.##}%");

    private sealed record Stretch(Duration From, string Style, string Text);
}
