namespace RaftSim.Cli.Output;

/// <summary>Prints plain columns.</summary>
internal static class Columns
{
    /// <summary>Prints rows with the same number of cells. Every column is as wide as its widest cell.</summary>
    public static void Print(TextWriter output, string indent, IReadOnlyList<string[]> cells)
    {
        string[][] rows = [.. cells.Select(static row => Array.ConvertAll(row, PlainText.EscapeCell))];
        int[] widths = [.. Enumerable.Range(0, rows[0].Length).Select(column => rows.Max(row => row[column].Length))];
        foreach (string[] row in rows)
        {
            IEnumerable<string> padded = row.Select((cell, column) => cell.PadRight(widths[column]));
            output.WriteLine((indent + string.Join("  ", padded)).TrimEnd());
        }
    }
}
