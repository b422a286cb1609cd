using System.Globalization;
using System.Net;
using System.Text;
using RaftSim.Cli.Output;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>An answer as a page that needs no other file and no script.</summary>
internal sealed class WhatIfPage
{
    private readonly StringBuilder _html = new();

    private WhatIfPage(string title)
    {
        using StreamReader style = new(typeof(WhatIfPage).Assembly.GetManifestResourceStream("RaftSim.Cli.Report.css")!);
        _html.Append("<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n")
            .Append("<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n")
            .Append("<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'\">\n");
        Add("title", $"RaftSim: {title}");
        _html.Append("<style>\n").Append(style.ReadToEnd()).Append("</style>\n<main>\n");
        Add("h1", title);
    }

    /// <summary>Returns the page for one question.</summary>
    public static string Of(WhatIfSubject subject, WhatIfOutcome outcome)
    {
        WhatIfPage page = new(outcome.Question.Title);
        page.Add("p", $"Product: {outcome.Question.Product.Title()}");
        page.Add(subject);
        page.Add(outcome, "h2", outcome.Passes ? "good" : "bad");
        return page.End();
    }

    /// <summary>Returns the page for a check-up: the table, and then the answer to each question.</summary>
    public static string Of(WhatIfSubject subject, CheckUp checkUp)
    {
        WhatIfPage page = new(checkUp.Title);
        page.Add("p", checkUp.Changes);
        page.Add(subject);
        page.Add("p", checkUp.Verdict, checkUp.Passes ? "verdict good" : "verdict bad");
        page.AddTable("checks", CheckUp.Titles, checkUp.Checks.Select(static (check, place) => (string[])
        [
            check.Outcome is null ? Encode(check.Title) : $"<a href=\"#q{place + 1}\">{Encode(check.Title)}</a>",
            Badge(check.Result), Encode(check.Verdict), Encode(check.WritesStop),
        ]));
        foreach ((int place, Check check) in checkUp.Checks.Index().Where(static check => check.Item.Outcome is not null))
        {
            page._html.Append(CultureInfo.InvariantCulture, $"<section id=\"q{place + 1}\">\n");
            page.Add("h2", check.Title);
            page.Add("p", check.Outcome!.Question.Title, "dim");
            page.Add(check.Outcome, "h3", ToneOf(check.Result));
            page._html.Append("</section>\n");
        }

        return page.End();
    }

    private void Add(WhatIfSubject subject)
    {
        foreach ((string heading, IReadOnlyList<string> sentences) in subject.Lists)
        {
            Add("h2", heading);
            _html.Append("<ul>\n");
            Add("li", sentences);
            _html.Append("</ul>\n");
        }
    }

    private void Add(WhatIfOutcome outcome, string heading, string tone)
    {
        string?[] verdict = [outcome.Interruption, outcome.Answer.Verdict, outcome.Unexpected];
        Add("p", string.Join(' ', verdict.OfType<string>()), $"verdict {tone}");
        Add("pre", outcome.Question.Arguments.ToString());
        foreach (ShownStory story in outcome.Stories)
        {
            Add(heading, story.Heading);
            AddTable("story", story.Titles, story.Rows.Select(
                row => row.Select((cell, column) => column == story.HealthColumn ? Badge(cell) : Encode(cell)).ToArray()));
        }

        Add("p", outcome.Answer.Summary);
        if (outcome.Advice is { } advice)
        {
            Add(heading, "Advice");
            foreach ((string text, WhatIfOutcome remedied) in advice.Working)
            {
                _html.Append($"<p><strong>{Encode(text)}</strong> {Encode(remedied.Answer.Verdict)}</p>\n");
                Add("pre", remedied.Question.Arguments.ToString());
            }

            Add("p", advice.Notes);
        }
    }

    // The cells are HTML. A narrow window shows each cell's title beside it, from the attribute.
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

    private void Add(string element, IEnumerable<string> texts)
    {
        foreach (string text in texts)
        {
            Add(element, text);
        }
    }

    private void Add(string element, string text, string? classes = null) =>
        _html.Append($"<{element}{(classes is null ? "" : $" class=\"{classes}\"")}>{Encode(text)}</{element}>\n");

    private string End()
    {
        Add("p", $"Simulated by RaftSim {ThisProgram.Version}. No real server was changed.", "dim");
        return _html.Append("</main>\n</html>\n").ToString();
    }

    private static string Badge(string word) => $"<span class=\"badge {ToneOf(word)}\">{word}</span>";

    private static string ToneOf(string word) => word switch
    {
        "healthy" or "passed" => "good",
        "no leader" or Check.Failed => "bad",
        "unhealthy" or "partial" => "weak",
        _ => "plain",
    };

    private static string Encode(string text) => WebUtility.HtmlEncode(PlainText.Cell(text));
}
