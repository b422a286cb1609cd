using RaftSim.Simulation.Checkers;

namespace RaftSim.Testing;

/// <summary>
/// Checks a history against a model, one key at a time. The order of the log is tried first, so a correct service needs no
/// search, which can take exponential time.
/// </summary>
/// <typeparam name="TState">The state of one key.</typeparam>
internal sealed class LinearizabilityCheck<TState>(ISequentialModel<TState, ClientRequest> model) : SequentialModel
    where TState : notnull
{
    /// <summary>Selects the operations that the model knows.</summary>
    public Func<ClientRequest, bool> Includes { get; init; } = static _ => true;

    /// <summary>Returns what the model expects of an operation; <see langword="null"/> if it cannot tell.</summary>
    public Func<TState, ClientRequest, string?> ExpectedResult { get; init; } = static (_, _) => null;

    internal override void Check(IReadOnlyList<HistoryEntry> history, IPayloadFormatter formatter)
    {
        IEnumerable<IGrouping<string, HistoryEntry>> byKey = history.Where(entry => Includes(entry.Operation))
            .GroupBy(entry => model.ObjectOf(entry.Operation), StringComparer.Ordinal);
        foreach (IGrouping<string, HistoryEntry> key in byKey)
        {
            HistoryEntry[] entries = [.. key];
            if (FindMismatchInLogOrder(entries) is not { } mismatch
                || SearchLinearization(entries) is not { IsLinearizable: false } verdict)
            {
                continue;
            }

            string subject = key.Key.Length == 0 ? "the history" : $"the history of the key \"{key.Key}\"";
            Lazy<HistoryEntry[]> shortest = new(() => Shorten(entries));
            throw verdict.IsDecided
                ? new CheckFailedException(() => DescribeViolation(subject, shortest.Value, formatter)) { History = shortest }
                : new CheckFailedException(
                    $"undecided: the search gave up on whether {subject} is linearizable, with {entries.Length} operations. "
                    + $"Give the model keys, or a state with value equality. {mismatch(formatter)}");
        }
    }

    // An operation that is reported as not applied appears only in the table.
    private static IEnumerable<HistoryEntry> WithoutFailed(HistoryEntry[] history) =>
        history.Where(static entry => entry.Operation.Outcome != RequestOutcome.Failed);

    // The history as it was at a moment: later calls are missing, and later returns are unknown.
    private static HistoryEntry[] Before(HistoryEntry[] history, long order) =>
    [
        .. history.Where(entry => entry.Called.Order <= order)
            .Where(entry => HasReturnedBy(entry, order) || !entry.Operation.IsQuery)
            .Select(entry => HasReturnedBy(entry, order)
                ? entry
                : entry with { Returned = null, Operation = new(entry.Operation.IsQuery, entry.Operation.Payload) }),
    ];

    private static bool HasReturnedBy(HistoryEntry entry, long order) => entry.Returned is { } at && at.Order <= order;

    private string DescribeViolation(string subject, HistoryEntry[] history, IPayloadFormatter formatter) =>
        $"{subject} is not linearizable: the model gives these results in no order that the times allow."
        + $"{HistoryTable.Of(history, formatter)}\n{FindMismatchInLogOrder(history)!(formatter)} Possible causes: the state "
        + $"machine or the model computes a wrong result; or client code {HistoryTable.ClientCauses}";

    private HistoryVerdict SearchLinearization(HistoryEntry[] history) => HistorySearch.Judge(
        model,
        [
            .. WithoutFailed(history).Select(static entry =>
                new RecordedOperation<ClientRequest>(entry.Operation, entry.Called.Order, entry.Returned?.Order)),
        ]);

    private bool IsIllegal(HistoryEntry[] history) =>
        FindMismatchInLogOrder(history) is not null && SearchLinearization(history) is { IsDecided: true, IsLinearizable: false };

    // Returns the shortest illegal prefix, without the queries that it does not need. Removing a command could make a legal
    // history illegal.
    private HistoryEntry[] Shorten(HistoryEntry[] history)
    {
        long[] returns = [.. history.Select(static entry => entry.Returned?.Order).OfType<long>().Order()];
        HistoryEntry[] shortest = history;
        int low = 0;
        int high = returns.Length - 1;
        while (low <= high)
        {
            int middle = (low + high) / 2;
            HistoryEntry[] prefix = Before(history, returns[middle]);
            if (IsIllegal(prefix))
            {
                shortest = prefix;
                high = middle - 1;
            }
            else
            {
                low = middle + 1;
            }
        }

        foreach (HistoryEntry query in shortest.Where(static entry => entry.Operation.IsQuery))
        {
            HistoryEntry[] without = [.. shortest.Where(entry => !ReferenceEquals(entry, query))];
            if (IsIllegal(without))
            {
                shortest = without;
            }
        }

        return shortest;
    }

    // Returns null if the order of the log is a linearization, and otherwise what describes the mismatch.
    private Func<IPayloadFormatter, string>? FindMismatchInLogOrder(HistoryEntry[] history)
    {
        TState state = model.Initial;
        long latestCall = 0;
        IEnumerable<HistoryEntry> inLogOrder = WithoutFailed(history)
            .Where(static one => one.Position is not null || one.Returned is not null)
            .OrderBy(static one => (one.Position?.Index, one.Position?.IsQuery, one.Called.Order));
        foreach (HistoryEntry entry in inLogOrder)
        {
            ClientRequest operation = entry.Operation;
            latestCall = Math.Max(latestCall, entry.Called.Order);
            if (entry.Returned?.Order < latestCall)
            {
                return static _ => "An operation has used a state that was older than its call.";
            }

            if (!model.TryApply(state, operation, out TState next))
            {
                string expected = ExpectedResult(state, operation) ?? "another result";
                return formatter =>
                    $"In the order of the log, the model expects {HistoryTable.DescribeMismatch(entry, expected, formatter)}.";
            }

            state = next;
        }

        return null;
    }
}
