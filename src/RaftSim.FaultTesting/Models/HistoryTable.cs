using System.Globalization;
using RaftSim.Simulation;

namespace RaftSim.Testing;

/// <summary>Formats a history as a table.</summary>
internal static class HistoryTable
{
    private const int RowsMax = 25;

    /// <summary>Returns the last operations in the order of their calls, each line after a line feed.</summary>
    public static string Of(IReadOnlyList<HistoryEntry> history)
    {
        string[][] rows =
        [
            ["client", "called", "returned", "operation", "result"],
            .. history.TakeLast(RowsMax).Select(static entry => (string[])
            [
                entry.Client, Format(entry.Called), entry.Returned is { } returned ? Format(returned) : "never",
                ByteFormatter.Of(entry.Operation.Payload.Span),
                entry.Returned is null ? "unknown" : ByteFormatter.Of(entry.Operation.Result.Span),
            ]),
        ];
        int[] widths = [.. rows[0].Select((_, column) => rows.Max(row => row[column].Length))];
        return (history.Count > RowsMax ? $"\n  ({history.Count - RowsMax} earlier operations are left out)" : "")
            + string.Concat(rows.Select(row =>
                "\n  " + string.Join("  ", row.Zip(widths, static (cell, width) => cell.PadRight(width))).TrimEnd()));
    }

    private static string Format(HistoryTime time) =>
        string.Create(CultureInfo.InvariantCulture, $"{time.Elapsed.TotalSeconds:0.0000}s");
}
