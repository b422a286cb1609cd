using RaftSim.Cli.Advisor;
using RaftSim.Simulation.Scenarios;
using RaftSim.Simulation.Reports;
using Spectre.Console;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>Prints what-if results: in colour on a terminal, as plain lines otherwise.</summary>
internal sealed class WhatIfPrinter(Terminal terminal)
{
    // A table whose unwrapped columns are wider than the terminal is not drawn at all.
    private const int UnwrappedMax = 16;

    /// <summary>Prints what was found in a running cluster, and what was assumed.</summary>
    public void Print(WhatIfInput input)
    {
        foreach (string warning in input.SuspectWarning)
        {
            PrintLine(warning, "bold red");
            PrintLine("");
        }

        Print(input.Sections);
    }

    /// <summary>Prints the scenario, the verdict, the run reports, and the summary of all runs.</summary>
    public void Print(WhatIfOutcome outcome)
    {
        WhatIfScenario scenario = outcome.WhatIf;
        PrintLine(scenario.Title, "bold");
        PrintLine($"Product: {scenario.Product.Title()}");
        PrintLine("");
        PrintLine(outcome.InterruptionNotice, "yellow");
        PrintLine(outcome.Headline, outcome.Level switch
        {
            GradeLevel.Unharmed => "bold green",
            < GradeLevel.MayBeLost => "bold yellow",
            _ => "bold red",
        });
        PrintLine(outcome.Result.Verdict);
        PrintLine(outcome.Caveat, "yellow");
        PrintLine(outcome.ExpectationFailure, "red");
        foreach (ReportTable report in outcome.Reports)
        {
            PrintLine("");
            PrintLine(report.Heading, "underline");
            Print(report.Titles, [.. report.Rows], report.HealthColumn);
        }

        if (outcome.Result.Count > 1)
        {
            PrintLine("");
            PrintLine(outcome.Result.Summary);
            WhatIfArguments worst = scenario.Replay(outcome.Result.Worst.Seed);
            if (scenario.Product == Product.RaftSim)
            {
                worst = worst.With(WhatIfOptions.Html, "worst.html");
            }

            PrintLine($"See the worst run: {worst}");
        }
    }

    /// <summary>Prints the remedies that work, each with its verdict and its command.</summary>
    public void Print(Advice advice, string heading)
    {
        PrintLine("");
        PrintLine(heading, "underline");
        foreach ((string text, string cost, WhatIfOutcome outcome) in advice.WorkingRemedies)
        {
            PrintLine($"  {text}", "bold");
            PrintLine([$"    Cost: {cost}.", $"    {outcome.Result.Grade.Headline}", $"    {outcome.WhatIf.Arguments}"]);
        }

        PrintLine(advice.Notes.Select(static note => $"  {note}"));
    }

    /// <summary>Prints the table of a check-up, the command for each row, and advice for each failure.</summary>
    public void Print(CheckUp checkUp)
    {
        PrintLine(checkUp.Title, "bold");
        PrintLine(checkUp.Customizations);
        PrintLine(checkUp.Verdict, checkUp.Passes ? "bold green" : "bold red");
        PrintLine("");
        IEnumerable<string[]> rows = checkUp.Checks.Select(
            static check => (string[])[check.Title, check.Result, check.GradedVerdict, check.Downtime]);
        Print(CheckUp.Titles, [.. rows], colouredColumn: 1);
        PrintLine([$"  {CheckUp.PacingNote}", ""]);
        Print(checkUp.Sections);
        PrintLine("The report for each row", "underline");
        PrintLine(
            checkUp.Checks.Where(static check => check.Arguments is not null).Select(static check => $"  {check.Arguments}"));
        foreach (Check check in checkUp.Checks.Where(static check => check.Outcome?.Advice is not null))
        {
            Print(check.Outcome!.Advice!, $"Advice: {check.Title}");
        }
    }

    private void Print(IEnumerable<(string, IReadOnlyList<string>)> lists)
    {
        foreach ((string heading, IReadOnlyList<string> items) in lists)
        {
            PrintLine(heading, "underline");
            PrintLine(items.Select(static item => $"  {item}"));
            PrintLine("");
        }
    }

    private void Print(string[] titles, string[][] rows, int colouredColumn)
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
            string colour = row[colouredColumn] switch
            {
                "healthy" or "passed" => "green",
                "no leader" or Check.Failed => "red",
                _ => "yellow",
            };
            table.AddRow(
                [.. row.Select((cell, column) => column == colouredColumn ? $"[{colour}]{cell}[/]" : Markup.Escape(cell))]);
        }

        display.Write(table);
    }

    // The terminal wraps these lines itself, so a command can be copied in one piece.
    private void PrintLine(IEnumerable<string> lines)
    {
        foreach (string line in lines)
        {
            PrintLine(line);
        }
    }

    private void PrintLine(string? text, string? style = null)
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
