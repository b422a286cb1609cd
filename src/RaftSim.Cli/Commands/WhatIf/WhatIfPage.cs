using System.Globalization;
using System.Net;
using System.Text;
using RaftSim.Cli.Advisor;
using RaftSim.Cli.Output;
using RaftSim.Cli.Processes;
using RaftSim.Simulation.Scenarios;
using RaftSim.Simulation.Reports;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>Renders a result as a self-contained HTML page without scripts.</summary>
internal sealed class WhatIfPage
{
    private readonly StringBuilder _html = new();

    private WhatIfPage(string title, WhatIfInput input)
    {
        _html.Append("<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n")
            .Append("<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n")
            .Append("<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'\">\n");
        Add("title", $"RaftSim: {title}");
        _html.Append(Style("report")).Append(Style("lanes")).Append("<main>\n");
        Add("h1", title);
        Add("p", input.SuspectWarning, "verdict bad");
    }

    /// <summary>Returns the page for one scenario.</summary>
    public static string Of(WhatIfInput input, WhatIfOutcome outcome)
    {
        WhatIfPage page = new(outcome.WhatIf.Title, input);
        page.Add("p", $"Product: {outcome.WhatIf.Product.Title()}");
        page.Add(outcome, "h2");
        page.Add(input.Sections);
        return page.End();
    }

    /// <summary>Returns the page for a check-up: the summary table, then the result of each scenario.</summary>
    public static string Of(WhatIfInput input, CheckUp checkUp)
    {
        WhatIfPage page = new(checkUp.Title, input);
        page.Add("p", checkUp.Customizations);
        page.Add("p", checkUp.Verdict, checkUp.Passes ? "verdict good" : "verdict bad");
        page.AddTable("checks", CheckUp.Titles, checkUp.Checks.Select(static (check, index) => (string[])
        [
            check.Outcome is null ? Encode(check.Title) : $"<a href=\"#q{index + 1}\">{Encode(check.Title)}</a>",
            Badge(check.Result), Encode(check.GradedVerdict), Encode(check.Downtime),
        ]));
        page.Add("p", CheckUp.PacingNote, "dim");
        page.Add(checkUp.Sections.Concat(input.Sections));
        foreach ((int index, Check check) in checkUp.Checks.Index().Where(static check => check.Item.Outcome is not null))
        {
            page._html.Append(CultureInfo.InvariantCulture, $"<section id=\"q{index + 1}\">\n");
            page.Add("h2", check.Title);
            page.Add("p", check.Outcome!.WhatIf.Title, "dim");
            page.Add(check.Outcome, "h3");
            page._html.Append("</section>\n");
        }

        return page.End();
    }

    /// <summary>Returns the verdict and the overview chart, shown above the timeline of the worst run.</summary>
    public static string TimelineHeader(WhatIfInput input, WhatIfOutcome outcome, RunReport worst)
    {
        string verdict = Encode(string.Join(' ', [.. input.SuspectWarning, VerdictOf(outcome)]));
        string chart = new TimelineChart(worst, outcome.WhatIf.Scenario.Cluster)
            .Draw($"The worst run. On the timeline below, it starts at {RunReport.Round(worst.StartedAt)}.");

        // Hide the timeline's own "passed": it only means that no invariant was violated, and would contradict a lost cluster.
        string styles = Style("lanes") + (worst.Result.Violation is null ? "<style>#result { display: none; }</style>" : "");
        return $"{styles}<details open=\"open\"><summary><strong>{verdict}</strong></summary>\n{chart}</details>\n";
    }

    /// <summary>Escapes a string for HTML.</summary>
    public static string Encode(string text) => WebUtility.HtmlEncode(PlainText.EscapeCell(text));

    private static string Style(string name)
    {
        using StreamReader style = new(typeof(WhatIfPage).Assembly.GetManifestResourceStream($"RaftSim.Cli.{name}.css")!);
        return $"<style>\n{style.ReadToEnd()}</style>\n";
    }

    private static string VerdictOf(WhatIfOutcome outcome) => string.Join(' ', new[]
    {
        outcome.InterruptionNotice, outcome.Headline, outcome.Caveat, outcome.ExpectationFailure,
    }.OfType<string>());

    private void Add(IEnumerable<(string, IReadOnlyList<string>)> lists)
    {
        foreach ((string heading, IReadOnlyList<string> items) in lists)
        {
            Add("h2", heading);
            _html.Append("<ul>\n");
            Add("li", items);
            _html.Append("</ul>\n");
        }
    }

    private void Add(WhatIfOutcome outcome, string heading)
    {
        WhatIfAnswer summary = outcome.Result;
        string verdictClass = outcome is { Passes: true, IsUncertain: false } ? CssClassOf(summary.Grade.Label) : "bad";
        Add("p", VerdictOf(outcome), $"verdict {verdictClass}");
        Add("p", summary.Verdict);
        _html.Append(new TimelineChart(summary.Worst, outcome.WhatIf.Scenario.Cluster).Draw("The worst run."));
        Add("pre", outcome.WhatIf.Arguments.ToString());
        foreach (ReportTable report in outcome.Reports)
        {
            _html.Append("<details>");
            Add("summary", report.Heading);
            string CellHtml(string cell, int column) => column == report.HealthColumn ? Badge(cell) : Encode(cell);
            AddTable("report-lines", report.Titles, report.Rows.Select(row => row.Select(CellHtml).ToArray()));
            _html.Append("</details>\n");
        }

        Add("p", outcome.Result.Summary);
        if (outcome.Advice is { } advice)
        {
            Add(heading, "Advice");
            foreach ((string text, string cost, WhatIfOutcome remedied) in advice.WorkingRemedies)
            {
                string result = Encode($"Cost: {cost}. {remedied.Result.Grade.Headline}");
                _html.Append($"<p><strong>{Encode(text)}</strong> {result}</p>\n");
                Add("pre", remedied.WhatIf.Arguments.ToString());
            }

            Add("p", advice.Notes);
        }
    }

    // The cells are already HTML. In a narrow window, each cell shows its column title from the data-title attribute.
    private void AddTable(string kind, string[] titles, IEnumerable<string[]> rows)
    {
        string head = string.Concat(titles.Select(static title => $"<th>{title}</th>"));
        _html.Append($"<table class=\"{kind}\">\n<thead><tr>{head}\n<tbody>\n");
        foreach (string[] row in rows)
        {
            string cells = string.Concat(titles.Zip(row, static (title, cell) => $"<td data-title=\"{title}\">{cell}</td>"));
            _html.Append($"<tr>{cells}\n");
        }

        _html.Append("</table>\n");
    }

    private void Add(string element, IEnumerable<string> texts, string? classes = null)
    {
        foreach (string text in texts)
        {
            Add(element, text, classes);
        }
    }

    private void Add(string element, string text, string? classes = null) =>
        _html.Append($"<{element}{(classes is null ? "" : $" class=\"{classes}\"")}>{Encode(text)}</{element}>\n");

    private string End()
    {
        Add("p", $"Simulated by RaftSim {ProgramInfo.Version}. No real server was changed.", "dim");
        return _html.Append("</main>\n</html>\n").ToString();
    }

    private static string Badge(string label) => $"<span class=\"badge {CssClassOf(label)}\">{label}</span>";

    private static string CssClassOf(string label) => label switch
    {
        "healthy" or "passed" or "unharmed" => "good",
        "no leader" or Check.Failed => "bad",
        "unhealthy" or "partial" or "outage" or "weakened" => "weak",
        _ => "plain",
    };
}
