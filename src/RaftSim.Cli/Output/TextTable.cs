using Spectre.Console;

namespace RaftSim.Cli.Output;

/// <summary>Prints a table with a header row.</summary>
internal static class TextTable
{
    /// <summary>Prints a table to a terminal, or plain columns to any other output.</summary>
    public static void Print(Terminal terminal, string[] headers, IReadOnlyList<string[]> rows)
    {
        if (terminal.Display is { } display)
        {
            Table table = new Table().Border(TableBorder.Rounded).AddColumns(headers);
            foreach (string[] row in rows)
            {
                table.AddRow([.. row.Select(PlainText.EscapeCell).Select(Markup.Escape)]);
            }

            display.Write(table);
            return;
        }

        Columns.Print(terminal.Out, "", [headers, .. rows]);
    }
}
