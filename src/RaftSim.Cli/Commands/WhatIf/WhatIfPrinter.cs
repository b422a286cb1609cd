using RaftSim.Cli.Output;
using RaftSim.WhatIf.Advisor;
using Spectre.Console;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>Prints what-if results: in colour on a terminal, as plain lines otherwise.</summary>
internal sealed class WhatIfPrinter(Terminal terminal) : IReportWriter
{
    // A table whose unwrapped columns are wider than the terminal is not drawn at all.
    private const int UnwrappedMax = 16;

    /// <inheritdoc/>
    public void WriteLine(string text, LineStyle style)
    {
        // The terminal wraps a line without markup itself, so a command can be copied in one piece.
        if (MarkupOf(style) is { } markup && terminal.Display is { } display)
        {
            display.MarkupLine($"[{markup}]{Markup.Escape(PlainText.EscapeCell(text))}[/]");
        }
        else
        {
            terminal.Out.WriteOneLine(text);
        }
    }

    /// <inheritdoc/>
    public void WriteTable(ReportTable run) => Print(run.Titles, [.. run.Rows], run.HealthColumn);

    /// <inheritdoc/>
    public void WriteTable(IReadOnlyList<Check> checks) =>
        Print(CheckUp.Titles, [.. checks.Select(static check => check.Cells)], Check.ResultColumn);

    /// <inheritdoc/>
    public void DrawChart(WhatIfOutcome outcome)
    {
        // Only a page has a chart.
    }

    private static string? MarkupOf(LineStyle style) => style switch
    {
        LineStyle.Title or LineStyle.Remedy => "bold",
        LineStyle.Heading => "underline",
        LineStyle.Notice => "yellow",
        LineStyle.Failure => "red",
        LineStyle.GoodVerdict => "bold green",
        LineStyle.WeakVerdict => "bold yellow",
        LineStyle.BadVerdict => "bold red",
        _ => null,
    };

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
            table.AddRow([.. row.Select(PlainText.EscapeCell)
                .Select((cell, column) => column == colouredColumn ? $"[{colour}]{cell}[/]" : Markup.Escape(cell))]);
        }

        display.Write(table);
    }
}
