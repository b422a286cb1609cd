using System.Runtime.InteropServices;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Searches for an order that makes a recorded history linearizable, for systems without a log that gives the order. The
/// search is fast if few operations are concurrent: its running time is roughly linear in the length of the history. The
/// problem is NP-complete, so a search that takes too long is aborted. Source: Wing and Gong, 1993, with memoization of
/// visited states as in Lowe, 2017.
/// </summary>
public static class HistorySearch
{
    /// <summary>The default limit for the number of attempts to linearize an operation: one million.</summary>
    public const long TriesMaxDefault = 1_000_000;

    /// <summary>Determines whether a history is linearizable.</summary>
    /// <typeparam name="TState">The state of one object.</typeparam>
    /// <typeparam name="TOperation">The operations.</typeparam>
    /// <param name="model">The sequential specification of the objects.</param>
    /// <param name="history">The operations, in any order. Leave out operations that certainly failed.</param>
    /// <param name="triesMax">
    /// The maximum number of attempts to linearize an operation, for all objects together; at least 1. Default
    /// <see cref="TriesMaxDefault"/>. The memory grows with it, by at most about 100 bytes per attempt.
    /// </param>
    /// <exception cref="ArgumentException">An operation returned before it was called.</exception>
    public static HistoryVerdict Judge<TState, TOperation>(
        ISequentialModel<TState, TOperation> model,
        IReadOnlyList<RecordedOperation<TOperation>> history,
        long triesMax = TriesMaxDefault)
        where TState : notnull
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(triesMax, 1);
        ArgumentNullException.ThrowIfNull(model);
        ArgumentNullException.ThrowIfNull(history);
        SortedDictionary<string, List<int>> objects = new(StringComparer.Ordinal);
        for (int i = 0; i < history.Count; i++)
        {
            if (history[i].ReturnedAt < history[i].CalledAt)
            {
                throw new ArgumentException($"operation {i} returned before it was called", nameof(history));
            }

            string objectKey = model.ObjectOf(history[i].Operation);
            objects.TryAdd(objectKey, []);
            objects[objectKey].Add(i);
        }

        foreach (List<int> positions in objects.Values)
        {
            // Sorts by the time of the call, since the resulting order mostly begins with the earliest calls.
            positions.Sort((left, right) => (history[left].CalledAt, left).CompareTo((history[right].CalledAt, right)));
            Search<TState, TOperation> search = new(model, [.. positions.Select(position => history[position])], triesMax);
            HistoryVerdict verdict = search.Run();
            if (!verdict.IsLinearizable)
            {
                return verdict with { Stuck = positions[verdict.Stuck!.Value] };
            }

            triesMax = search.TriesLeft;
        }

        return new HistoryVerdict(IsDecided: true, null);
    }

    // Searches the history of one object: a list of calls and returns, ordered by time. A linearized operation is removed
    // from the list. The next operation can be any that was called before the first remaining return.
    private sealed class Search<TState, TOperation>
        where TState : notnull
    {
        private readonly ISequentialModel<TState, TOperation> _model;
        private readonly RecordedOperation<TOperation>[] _operations;

        // A call has the number of its operation. The returns are numbered after the calls, and the head of the list
        // comes last.
        private readonly int[] _next;
        private readonly int[] _previous;
        private readonly int _head;
        private readonly ulong[] _linearized;

        // For each operation with an unknown outcome, the previous one that is otherwise equal. Equal operations are
        // linearized in the order of their calls.
        private readonly int?[] _previousEqual;
        private readonly Lookup<(TState State, int From, string Placed), bool> _visited = new();
        private readonly Stack<(int Operation, TState Before)> _order = new();
        private TState _state;
        private int _remaining;

        public Search(
            ISequentialModel<TState, TOperation> model, RecordedOperation<TOperation>[] operations, long triesMax)
        {
            TriesLeft = triesMax;
            _model = model;
            _operations = operations;
            _state = model.Initial;
            _head = 2 * operations.Length;
            _next = new int[_head + 1];
            _previous = new int[_head + 1];
            _linearized = new ulong[(operations.Length / 64) + 1];
            _previousEqual = new int?[operations.Length];
            LinkEqualOperations();
            int last = _head;
            foreach (int eventId in SortedEvents())
            {
                (_next[last], _previous[eventId]) = (eventId, last);
                last = eventId;
                _remaining += eventId < operations.Length ? 0 : 1;
            }

            (_next[last], _previous[_head]) = (_head, last);
        }

        public long TriesLeft { get; private set; }

        public HistoryVerdict Run()
        {
            int failedOperation = 0;
            int furthest = -1;
            int at = _next[_head];
            bool isUnknownPass = false;
            while (_remaining > 0)
            {
                if (TriesLeft == 0)
                {
                    return new HistoryVerdict(IsDecided: false, failedOperation);
                }

                if (at < _operations.Length)
                {
                    bool isLinearized = IsUnknown(at) == isUnknownPass && TryLinearize(at);
                    at = isLinearized ? _next[_head] : _next[at];
                    isUnknownPass &= !isLinearized;
                    continue;
                }

                if (!isUnknownPass)
                {
                    // Operations with an unknown outcome are tried only when no other operation fits: mostly they are
                    // not needed.
                    isUnknownPass = true;
                    at = _next[_head];
                    continue;
                }

                if (_order.Count > furthest)
                {
                    (furthest, failedOperation) = (_order.Count, at - _operations.Length);
                }

                // Backtracks up to and including the last operation that changed the state. An operation without effect is
                // best linearized as early as possible, so other positions need not be tried.
                int last;
                bool changedState;
                do
                {
                    if (_order.Count == 0)
                    {
                        return new HistoryVerdict(IsDecided: true, failedOperation);
                    }

                    last = Backtrack(out changedState);
                }
                while (!changedState);

                isUnknownPass = IsUnknown(last);
                at = _next[last];
            }

            return new HistoryVerdict(IsDecided: true, null);
        }

        private void LinkEqualOperations()
        {
            Lookup<RecordedOperation<TOperation>, int> latest = new();
            for (int i = 0; i < _operations.Length; i++)
            {
                RecordedOperation<TOperation> same = _operations[i] with { CalledAt = 0 };
                if (IsUnknown(i))
                {
                    _previousEqual[i] = latest.TryFind(same, out int previous) ? previous : null;
                    latest[same] = i;
                }
            }
        }

        private IEnumerable<int> SortedEvents()
        {
            int count = _operations.Length;
            IEnumerable<int> returns = Enumerable.Range(0, count).Where(i => _operations[i].ReturnedAt is not null);
            return Enumerable.Range(0, count).Concat(returns.Select(i => count + i))
                .OrderBy(eventId => eventId < count
                    ? _operations[eventId].CalledAt
                    : _operations[eventId - count].ReturnedAt)
                .ThenBy(eventId => eventId);
        }

        // Linearizes an operation next if the model allows it and it leads to an unvisited state. Returns whether it did.
        private bool TryLinearize(int operation)
        {
            TriesLeft--;
            bool isInOrder = _previousEqual[operation] is not int previous || IsLinearized(previous);
            if (!isInOrder || !_model.TryApply(_state, _operations[operation].Operation, out TState next))
            {
                return false;
            }

            Flip(operation);
            if (!_visited.Add(VisitedKey(next), true))
            {
                Flip(operation);
                return false;
            }

            _order.Push((operation, _state));
            _state = next;
            Unlink(operation);
            if (!IsUnknown(operation))
            {
                Unlink(_operations.Length + operation);
                _remaining--;
            }

            return true;
        }

        private int Backtrack(out bool changedState)
        {
            (int operation, TState before) = _order.Pop();
            changedState = !EqualityComparer<TState>.Default.Equals(before, _state);
            _state = before;
            Flip(operation);
            if (!IsUnknown(operation))
            {
                Link(_operations.Length + operation);
                _remaining++;
            }

            Link(operation);
            return operation;
        }

        // Builds the memoization key. Trims the all-ones prefix and the all-zeros suffix of the bit set, so that the key
        // stays short for long histories.
        private (TState State, int From, string Placed) VisitedKey(TState state)
        {
            int from = 0;
            int to = _linearized.Length;
            while (from < to && _linearized[from] == ulong.MaxValue)
            {
                from++;
            }

            while (to > from && _linearized[to - 1] == 0)
            {
                to--;
            }

            return (state, from, new string(MemoryMarshal.Cast<ulong, char>(_linearized.AsSpan(from, to - from))));
        }

        private bool IsUnknown(int operation) => _operations[operation].ReturnedAt is null;

        private bool IsLinearized(int operation) => (_linearized[operation / 64] >> (operation % 64) & 1) != 0;

        private void Flip(int operation) => _linearized[operation / 64] ^= 1UL << (operation % 64);

        private void Unlink(int eventId)
        {
            _next[_previous[eventId]] = _next[eventId];
            _previous[_next[eventId]] = _previous[eventId];
        }

        private void Link(int eventId)
        {
            _next[_previous[eventId]] = eventId;
            _previous[_next[eventId]] = eventId;
        }
    }
}
