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
        string[] header = ["client", "called", "returned", "operation", "result"];
        string[][] rows = [header, .. history.TakeLast(RowsMax).Select(RowOf)];
        int[] widths = [.. Enumerable.Range(0, header.Length).Select(WidthOf)];
        string omitted = history.Count > RowsMax ? $"\n  ({history.Count - RowsMax} earlier operations are left out)" : "";
        return omitted + string.Concat(rows.Select(LineOf));

        string[] RowOf(HistoryEntry entry) =>
        [
            entry.Client, Format(entry.Called), entry.Returned is { } returned ? Format(returned) : "never",
            formatter.FormatRequest(entry.Operation.Payload, entry.Operation.IsQuery), ResultOf(entry.Operation, formatter),
        ];

        int WidthOf(int column) => rows.Max(row => row[column].Length);

        string LineOf(string[] row) =>
            "\n  " + string.Join("  ", row.Zip(widths, static (cell, width) => cell.PadRight(width))).TrimEnd();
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
