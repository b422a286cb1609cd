using System.Net;
using System.Text;
using RaftSim.Cli.Output;
using RaftSim.Cli.Processes;
using RaftSim.Simulation.Recording;
using RaftSim.WhatIf.Advisor;
using static System.FormattableString;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>Renders a result as HTML: as a self-contained page without scripts, or above the timeline of one run.</summary>
internal sealed class WhatIfPage : IReportWriter
{
    private readonly StringBuilder _html = new();

    // The outcome whose shown run is on the timeline; null if the page has no timeline.
    private WhatIfOutcome? _onTimeline;

    // Whether a scenario of a check-up is being written, whose headings are one level lower.
    private bool _isInSection;

    /// <summary>Returns the page for one scenario.</summary>
    public static string Of(WhatIfInput input, WhatIfOutcome outcome) =>
        Document(outcome.WhatIf.Title, new WhatIfPage().Render(input, outcome));

    /// <summary>Returns the page for a check-up: the summary, then the result of each scenario.</summary>
    public static string Of(WhatIfInput input, CheckUp checkUp) =>
        Document(checkUp.Title, new WhatIfPage().Render(input, checkUp));

    /// <summary>Returns the same as the page for one scenario, for a page that also has the timeline of its shown run.</summary>
    public static PageFrame AroundTimeline(WhatIfInput input, WhatIfOutcome outcome)
    {
        string report = new WhatIfPage { _onTimeline = outcome }.Render(input, outcome);
        return new(
            TitleOf(outcome.WhatIf.Title),
            $"{Styles()}<section class=\"report\" aria-label=\"Result\">\n{report}</section>",
            $"Timeline of {outcome.NameOfShownRun}");
    }

    /// <summary>Escapes a string for HTML.</summary>
    public static string Encode(string text) => WebUtility.HtmlEncode(PlainText.EscapeCell(text));

    /// <inheritdoc/>
    public void WriteLine(string text, LineStyle style)
    {
        (string element, string? classes) = style switch
        {
            LineStyle.Title => _isInSection ? ("p", "dim") : ("h1", null),
            LineStyle.Heading => (_isInSection ? "h3" : "h2", null),
            LineStyle.Item => ("p", "item"),
            LineStyle.Remedy => ("p", "remedy"),
            LineStyle.Command => ("pre", null),
            LineStyle.GoodVerdict => ("p", "verdict good"),
            LineStyle.WeakVerdict or LineStyle.Notice => ("p", "verdict weak"),
            LineStyle.BadVerdict or LineStyle.Failure => ("p", "verdict bad"),
            _ => ("p", null),
        };
        if (text.Length > 0)
        {
            Add(element, text.TrimStart(' '), classes);
        }
    }

    /// <inheritdoc/>
    public void WriteTable(ReportTable run)
    {
        bool isOnTimeline = run.Seed == _onTimeline?.ShownRun.Seed;
        IEnumerable<string?> links = run.Lines.Select(line => isOnTimeline ? $"#t={line.At}&span=4s&select=1" : null);
        AddTable("report-lines", run.Titles, run.Rows.Zip(links), run.HealthColumn);
        if (_onTimeline is not null && !isOnTimeline)
        {
            Add("p", "The timeline below shows the worst run. This command writes the timeline of the run above:", "dim");
            Add("pre", _onTimeline.WhatIf.Replay(run.Seed).With(WhatIfOptions.Html.Name, "common.html").ToCommand());
        }
    }

    /// <inheritdoc/>
    public void WriteTable(IReadOnlyList<Check> checks) => AddTable(
        "checks",
        CheckUp.Titles,
        checks.Select(static (check, index) => (check.Cells, check.Outcome is null ? null : $"#{SectionId(index)}")),
        Check.ResultColumn);

    /// <inheritdoc/>
    public void DrawChart(WhatIfOutcome outcome) => _html.Append(
        new TimelineChart(outcome.ShownRun, outcome.WhatIf.Scenario.Cluster)
            .Draw(outcome.Result.Count > 1 ? $"The chart shows {outcome.NameOfShownRun}." : ""));

    private static string Document(string title, string report) =>
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n"
        + "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n"
        + "<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'\">\n"
        + $"<title>{TitleOf(title)}</title>\n{Styles()}<main class=\"report\">\n{report}</main>\n</html>\n";

    private static string TitleOf(string title) => Encode($"RaftSim: {title}");

    private static string SectionId(int index) => Invariant($"q{index + 1}");

    private static string Styles() => Style("report") + Style("lanes");

    private static string Style(string name)
    {
        using StreamReader style = new(typeof(WhatIfPage).Assembly.GetManifestResourceStream($"RaftSim.Cli.{name}.css")!);
        return $"<style>\n{style.ReadToEnd()}</style>\n";
    }

    // The terminal prints the findings while the runs are under way. A page has its verdict first.
    private string Render(WhatIfInput input, WhatIfOutcome outcome)
    {
        WhatIfReport report = new(this);
        report.WriteWarning(input);
        report.Write(outcome);
        report.WriteRecovery(outcome);
        report.WriteAdvice(outcome);
        report.WriteFindings(input);
        return End(outcome.WhatIf.Arguments);
    }

    private string Render(WhatIfInput input, CheckUp checkUp)
    {
        WhatIfReport report = new(this);
        report.WriteWarning(input);
        report.Write(checkUp);
        report.WriteFindings(input);
        _isInSection = true;
        foreach ((int index, Check check) in checkUp.Checks.Index().Where(static check => check.Item.Outcome is not null))
        {
            _html.Append($"<section id=\"{SectionId(index)}\">\n");
            Add("h2", check.Title);
            report.Write(check.Outcome!);
            _html.Append("</section>\n");
        }

        return End(checkUp.Cluster.Arguments.With(OptionNames.CheckUp));
    }

    // A row's link is on its first cell. In a narrow window, each cell shows its column title from the data-title attribute.
    private void AddTable(string kind, string[] titles, IEnumerable<(string[] Cells, string? Link)> rows, int badgeColumn)
    {
        string head = string.Concat(titles.Select(static title => $"<th>{title}</th>"));
        _html.Append($"<table class=\"{kind}\">\n<thead><tr>{head}\n<tbody>\n");
        foreach ((string[] texts, string? link) in rows)
        {
            string[] row = Array.ConvertAll(texts, Encode);
            row[0] = link is null ? row[0] : $"<a href=\"{Encode(link)}\">{row[0]}</a>";
            row[badgeColumn] = Badge(row[badgeColumn]);
            string cells = string.Concat(titles.Zip(row, static (title, cell) => $"<td data-title=\"{title}\">{cell}</td>"));
            _html.Append($"<tr>{cells}\n");
        }

        _html.Append("</table>\n");
    }

    private void Add(string element, string text, string? classes = null) =>
        _html.Append($"<{element}{(classes is null ? "" : $" class=\"{classes}\"")}>{Encode(text)}</{element}>\n");

    private string End(WhatIfArguments arguments)
    {
        Add("p", $"Simulated by RaftSim {ProgramInfo.Version}. No real server was changed. To run it again:", "dim end");
        Add("pre", arguments.ToCommand());
        return _html.ToString();
    }

    private static string Badge(string label) => $"<span class=\"badge {CssClassOf(label)}\">{label}</span>";

    private static string CssClassOf(string label) => label switch
    {
        "healthy" or "passed" => "good",
        "no leader" or Check.Failed => "bad",
        "unhealthy" or "partial" => "weak",
        _ => "plain",
    };
}
