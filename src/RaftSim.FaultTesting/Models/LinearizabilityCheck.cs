using RaftSim.Simulation;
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

    internal override void Check(IReadOnlyList<HistoryEntry> history)
    {
        foreach (IGrouping<string, HistoryEntry> key in history
            .Where(entry => Includes(entry.Operation)).GroupBy(entry => model.ObjectOf(entry.Operation), StringComparer.Ordinal))
        {
            HistoryEntry[] entries = [.. key];
            if (FindMismatchInLogOrder(entries) is not { } mismatch
                || SearchLinearization(entries) is not { IsLinearizable: false } verdict)
            {
                continue;
            }

            string subject = key.Key.Length == 0 ? "the history" : $"the history of the key \"{key.Key}\"";
            throw verdict.IsDecided
                ? new CheckFailedException(() => DescribeViolation(subject, Shorten(entries)))
                : new CheckFailedException(
                    $"undecided: the search gave up on whether {subject} is linearizable, with {entries.Length} operations. "
                    + $"Give the model keys, or a state with value equality. {mismatch}");
        }
    }

    // The history as it was at a moment: later calls are missing, and later returns are unknown.
    private static HistoryEntry[] Before(HistoryEntry[] history, long order) =>
    [
        .. history.Where(entry => entry.Called.Order <= order && (entry.Returned?.Order <= order || !entry.Operation.IsQuery))
            .Select(entry => entry.Returned?.Order <= order
                ? entry
                : entry with { Returned = null, Operation = new(entry.Operation.IsQuery, entry.Operation.Payload) }),
    ];

    private string DescribeViolation(string subject, HistoryEntry[] history) =>
        $"{subject} is not linearizable: the model gives these results in no order that the times allow."
        + $"{HistoryTable.Of(history)}\n{FindMismatchInLogOrder(history)} Possible causes: the state machine or the model "
        + "computes a wrong result; or client code reads stale state, acts on an earlier read, or retries outside a session";

    private HistoryVerdict SearchLinearization(HistoryEntry[] history) => HistorySearch.Judge(
        model,
        Array.ConvertAll<HistoryEntry, RecordedOperation<ClientRequest>>(
            history, static entry => new(entry.Operation, entry.Called.Order, entry.Returned?.Order)));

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
            shortest = IsIllegal(without) ? without : shortest;
        }

        return shortest;
    }

    // Returns null if the order of the log is a linearization.
    private string? FindMismatchInLogOrder(HistoryEntry[] history)
    {
        TState state = model.Initial;
        long latestCall = 0;
        foreach (HistoryEntry entry in history.Where(static one => one.Position is not null || one.Returned is not null)
            .OrderBy(static one => (one.Position?.Index, one.Position?.IsQuery, one.Called.Order)))
        {
            ClientRequest operation = entry.Operation;
            latestCall = Math.Max(latestCall, entry.Called.Order);
            if (entry.Returned?.Order < latestCall)
            {
                return "An operation has used a state that was older than its call.";
            }

            if (!model.TryApply(state, operation, out TState next))
            {
                string expected = ExpectedResult(state, operation) is { } result ? $"\"{result}\"" : "another result";
                return $"In the order of the log, the model expects {expected} for {ByteFormatter.Of(operation.Payload.Span)} of "
                    + $"client {entry.Client}, which got {ByteFormatter.Of(operation.Result.Span)}.";
            }

            state = next;
        }

        return null;
    }
}
