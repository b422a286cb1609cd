using RaftSim.Cli.Advisor;
using RaftSim.Simulation.Scenarios;
using RaftSim.Simulation.Stories;
using Spectre.Console;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>Prints what-if results: in colour on a terminal, as plain lines otherwise.</summary>
internal sealed class WhatIfReport(Terminal terminal)
{
    // A table whose unwrapped columns are wider than the terminal is not drawn at all.
    private const int UnwrappedMax = 16;

    /// <summary>Prints what was found in a running cluster, and what was assumed.</summary>
    public void Print(WhatIfSubject subject)
    {
        foreach (string doubt in subject.Doubt)
        {
            Say(doubt, "bold red");
            Say("");
        }

        Print(subject.Lists);
    }

    /// <summary>Prints the scenario, the verdict, the run reports, and the summary of all runs.</summary>
    public void Print(WhatIfOutcome outcome)
    {
        AskedQuestion question = outcome.Question;
        Say(question.Title, "bold");
        Say($"Product: {question.Product.Title()}");
        Say("");
        Say(outcome.Interruption, "yellow");
        Say(outcome.Headline, outcome.Level switch
        {
            GradeLevel.Unharmed => "bold green",
            < GradeLevel.MayBeLost => "bold yellow",
            _ => "bold red",
        });
        Say(outcome.Answer.Verdict);
        Say(outcome.Caveat, "yellow");
        Say(outcome.Unexpected, "red");
        foreach (ShownStory story in outcome.Stories)
        {
            Say("");
            Say(story.Heading, "underline");
            Print(story.Titles, [.. story.Rows], story.HealthColumn);
        }

        if (outcome.Answer.Count > 1)
        {
            Say("");
            Say(outcome.Answer.Summary);
            WhatIfArguments worst = question.Replay(outcome.Answer.Worst.Seed);
            worst = question.Product == Product.RaftSim ? worst.With(WhatIfOptions.Html, "worst.html") : worst;
            Say($"See the worst run: {worst}");
        }
    }

    /// <summary>Prints the remedies that work, each with its verdict and its command.</summary>
    public void Print(Advice advice, string heading)
    {
        Say("");
        Say(heading, "underline");
        foreach ((string text, string cost, WhatIfOutcome outcome) in advice.Working)
        {
            Say($"  {text}", "bold");
            Say([$"    Cost: {cost}.", $"    {outcome.Answer.Grade.Headline}", $"    {outcome.Question.Arguments}"]);
        }

        Say(advice.Notes.Select(static note => $"  {note}"));
    }

    /// <summary>Prints the table of a check-up, the command for each row, and advice for each failure.</summary>
    public void Print(CheckUp checkUp)
    {
        Say(checkUp.Title, "bold");
        Say(checkUp.Changes);
        Say(checkUp.Verdict, checkUp.Passes ? "bold green" : "bold red");
        Say("");
        IEnumerable<string[]> rows = checkUp.Checks.Select(
            static check => (string[])[check.Title, check.Result, check.Graded, check.WritesStop]);
        Print(CheckUp.Titles, [.. rows], coloured: 1);
        Say([$"  {CheckUp.Pace}", ""]);
        Print(checkUp.Lists);
        Say("The report for each row", "underline");
        Say(checkUp.Checks.Where(static check => check.Arguments is not null).Select(static check => $"  {check.Arguments}"));
        foreach (Check check in checkUp.Checks.Where(static check => check.Outcome?.Advice is not null))
        {
            Print(check.Outcome!.Advice!, $"Advice: {check.Title}");
        }
    }

    private void Print(IEnumerable<(string, IReadOnlyList<string>)> lists)
    {
        foreach ((string heading, IReadOnlyList<string> sentences) in lists)
        {
            Say(heading, "underline");
            Say(sentences.Select(static sentence => $"  {sentence}"));
            Say("");
        }
    }

    private void Print(string[] titles, string[][] rows, int coloured)
    {
        if (terminal.Display is not { } display)
        {
            Output.Columns.Print(terminal.Out, "  ", [titles, .. rows]);
            return;
        }

        Table table = new Table().Border(TableBorder.None);
        table.AddColumns([.. titles.Select((title, column) => new TableColumn(title)
        {
            NoWrap = Array.TrueForAll(rows, row => row[column].Length <= UnwrappedMax),
        }.PadRight(2))]);
        foreach (string[] row in rows)
        {
            string colour = row[coloured] switch
            {
                "healthy" or "passed" => "green",
                "no leader" or Check.Failed => "red",
                _ => "yellow",
            };
            table.AddRow([.. row.Select((cell, column) => column == coloured ? $"[{colour}]{cell}[/]" : Markup.Escape(cell))]);
        }

        display.Write(table);
    }

    // The terminal wraps these lines itself, so a command can be copied in one piece.
    private void Say(IEnumerable<string> lines)
    {
        foreach (string line in lines)
        {
            Say(line);
        }
    }

    private void Say(string? text, string? style = null)
    {
        if (text is not null && style is not null && terminal.Display is { } display)
        {
            display.MarkupLine($"[{style}]{Markup.Escape(text)}[/]");
        }
        else if (text is not null)
        {
            terminal.Out.WriteLine(text);
        }
    }
}
