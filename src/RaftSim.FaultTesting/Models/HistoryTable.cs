using System.Globalization;
using RaftSim.Simulation.Checkers;

namespace RaftSim.Testing;

/// <summary>Formats a history as a table.</summary>
internal static class HistoryTable
{
    public const string ClientCauses = "reads stale state, acts on an earlier read, retries outside a session, or guesses an "
        + "unknown outcome";

    private const int RowsMax = 25;

    /// <summary>Returns the last operations in the order of their calls, each line after a line feed.</summary>
    public static string Of(IReadOnlyList<HistoryEntry> history, IPayloadFormatter formatter)
    {
        string[][] rows =
        [
            ["client", "called", "returned", "operation", "result"],
            .. history.TakeLast(RowsMax).Select(entry => (string[])
            [
                entry.Client, Format(entry.Called), entry.Returned is { } returned ? Format(returned) : "never",
                formatter.FormatRequest(entry.Operation.Payload, entry.Operation.IsQuery), ResultOf(entry.Operation, formatter),
            ]),
        ];
        int[] widths = [.. rows[0].Select((_, column) => rows.Max(row => row[column].Length))];
        return (history.Count > RowsMax ? $"\n  ({history.Count - RowsMax} earlier operations are left out)" : "")
            + string.Concat(rows.Select(row =>
                "\n  " + string.Join("  ", row.Zip(widths, static (cell, width) => cell.PadRight(width))).TrimEnd()));
    }

    /// <summary>Describes the difference between an operation's result and the expected one.</summary>
    public static string DescribeMismatch(HistoryEntry entry, string expected, IPayloadFormatter formatter) =>
        $"{expected} for {formatter.FormatRequest(entry.Operation.Payload, entry.Operation.IsQuery)} of client {entry.Client}, "
        + $"which got {ResultOf(entry.Operation, formatter)}";

    private static string ResultOf(ClientRequest operation, IPayloadFormatter formatter) => operation.Outcome switch
    {
        RequestOutcome.Unknown => "unknown",
        RequestOutcome.Failed => "reported as not applied",
        _ => formatter.FormatResult(operation.Result, operation.IsQuery),
    };

    private static string Format(HistoryTime time) =>
        string.Create(CultureInfo.InvariantCulture, $"{time.Elapsed.TotalSeconds:0.0000}s");
}
