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
    /// <see cref="TriesMaxDefault"/>. The memory grows with it: about 100 bytes per attempt, more in long histories.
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

            if (history[i].ReturnedAt is null && model.IsReadOnly(history[i].Operation))
            {
                continue;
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
        // Bounds the work of MayChangeState, which does not count as attempts, by a multiple of the attempts.
        private const int ProbesPerTry = 32;
        private const int RecentUnknownMax = 8;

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
        private readonly List<int> _unknownOrder = [];

        // The distinct states that each operation has produced, and how many of them another one is known not to change.
        // Equal unknown operations replace each other, so their states are kept under the first of them.
        private readonly List<TState>?[] _produced;
        private readonly int[] _firstEqual;
        private readonly Lookup<(int Operation, TState State), bool> _isProduced = new();
        private readonly Lookup<(int Operation, int Producer), int> _probed = new();
        private long _probesLeft;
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
            _produced = new List<TState>?[operations.Length];
            _firstEqual = new int[operations.Length];
            LinkEqualOperations();
            int last = _head;
            foreach (int eventId in SortedEvents())
            {
                _next[last] = eventId;
                _previous[eventId] = last;
                last = eventId;
                if (eventId >= operations.Length)
                {
                    _remaining++;
                }
            }

            _next[last] = _head;
            _previous[_head] = last;
        }

        public long TriesLeft { get; private set; }

        public HistoryVerdict Run()
        {
            int? stuck = null;
            int at = _next[_head];
            bool isUnknownPass = false;
            while (_remaining > 0)
            {
                if (at < _operations.Length)
                {
                    bool isCandidate = isUnknownPass ? IsUnknown(at) : !IsUnknown(at);
                    if (isCandidate && TriesLeft == 0)
                    {
                        return new HistoryVerdict(IsDecided: false, LaterOfFirstReturnAnd(stuck));
                    }

                    if (!isCandidate || !TryLinearize(at))
                    {
                        at = _next[at];
                        continue;
                    }

                    if (_visited.Add(VisitedKey(), true) && !HasFailedWithFewerUnknown())
                    {
                        at = _next[_head];
                        isUnknownPass = false;
                        continue;
                    }
                }
                else if (!isUnknownPass)
                {
                    // Operations with an unknown outcome are tried only when no other operation fits: mostly they are
                    // not needed.
                    at = _next[_head];
                    isUnknownPass = true;
                    continue;
                }
                else
                {
                    stuck = LaterOfFirstReturnAnd(stuck);
                }

                // An operation that changes the state in no position is best linearized as early as possible, so its other
                // positions need not be tried. No change here is not enough: a write of the current value may belong later.
                int last;
                bool changedState;
                do
                {
                    if (_order.Count == 0)
                    {
                        return new HistoryVerdict(IsDecided: true, stuck);
                    }

                    last = Backtrack(out changedState);
                }
                while (!changedState && !MayChangeState(last));

                isUnknownPass = IsUnknown(last);
                at = _next[last];
            }

            return new HistoryVerdict(IsDecided: true, null);
        }

        // Progress is measured by returns, not by the length of the order, which needless unknown operations inflate.
        private int LaterOfFirstReturnAnd(int? other)
        {
            int at = _next[_head];
            while (at < _operations.Length)
            {
                at = _next[at];
            }

            int first = at - _operations.Length;
            return other is int known && ReturnOrder(known).CompareTo(ReturnOrder(first)) > 0 ? known : first;

            (long? Time, int Number) ReturnOrder(int operation) => (_operations[operation].ReturnedAt, operation);
        }

        // A search that reached the same state without one of the unknown operations had all the options of this one.
        // Only the most recent ones are looked up, which keeps the cost of an attempt constant.
        private bool HasFailedWithFewerUnknown()
        {
            bool hasFailed = false;
            for (int i = Math.Max(0, _unknownOrder.Count - RecentUnknownMax); i < _unknownOrder.Count && !hasFailed; i++)
            {
                Flip(_unknownOrder[i]);
                hasFailed = _visited.Contains(VisitedKey());
                Flip(_unknownOrder[i]);
            }

            return hasFailed;
        }

        // Whether a completed operation that has just been undone, and had no effect, could have one in a later position.
        // The search has tried all orders that follow it, and those pass through the same states as orders that postpone it.
        // So it could only meet a state that a remaining operation, called before its return, has already produced.
        private bool MayChangeState(int operation)
        {
            TOperation undone = _operations[operation].Operation;
            if (_model.IsReadOnly(undone))
            {
                return false;
            }

            for (int at = _next[_head]; at != _operations.Length + operation; at = _next[at])
            {
                if (at >= _operations.Length || at == operation || _produced[_firstEqual[at]] is not { } states)
                {
                    continue;
                }

                _probed.TryFind((operation, at), out int probed);
                for (int i = probed; i < states.Count; i++)
                {
                    if (_probesLeft == 0)
                    {
                        return true;
                    }

                    _probesLeft--;
                    if (_model.TryApply(states[i], undone, out TState after) && !AreEqual(states[i], after))
                    {
                        return true;
                    }

                    _probed[(operation, at)] = i + 1;
                }
            }

            return false;
        }

        private static bool AreEqual(TState left, TState right) => EqualityComparer<TState>.Default.Equals(left, right);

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

                _firstEqual[i] = _previousEqual[i] is int equal ? _firstEqual[equal] : i;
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

        // Linearizes an operation next if the model allows it. Returns whether it did.
        private bool TryLinearize(int operation)
        {
            TriesLeft--;
            _probesLeft += ProbesPerTry;
            bool isInOrder = _previousEqual[operation] is not int previous || IsLinearized(previous);
            if (!isInOrder || !_model.TryApply(_state, _operations[operation].Operation, out TState next))
            {
                return false;
            }

            bool changesState = !AreEqual(_state, next);
            if (!changesState && IsUnknown(operation))
            {
                // Leaving it out gives the same state, and keeps it available.
                return false;
            }

            if (changesState && _isProduced.Add((_firstEqual[operation], next), true))
            {
                List<TState> produced = _produced[_firstEqual[operation]] ?? [];
                produced.Add(next);
                _produced[_firstEqual[operation]] = produced;
            }

            Flip(operation);
            _order.Push((operation, _state));
            _state = next;
            Unlink(operation);
            if (IsUnknown(operation))
            {
                _unknownOrder.Add(operation);
            }
            else
            {
                Unlink(_operations.Length + operation);
                _remaining--;
            }

            return true;
        }

        private int Backtrack(out bool changedState)
        {
            (int operation, TState before) = _order.Pop();
            changedState = !AreEqual(before, _state);
            _state = before;
            Flip(operation);
            if (IsUnknown(operation))
            {
                _unknownOrder.RemoveAt(_unknownOrder.Count - 1);
            }
            else
            {
                Link(_operations.Length + operation);
                _remaining++;
            }

            Link(operation);
            return operation;
        }

        // Builds the memoization key. Trims the all-ones prefix and the all-zeros suffix of the bit set, so that the key
        // stays short for long histories.
        private (TState State, int From, string Placed) VisitedKey()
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

            return (_state, from, new string(MemoryMarshal.Cast<ulong, char>(_linearized.AsSpan(from, to - from))));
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
