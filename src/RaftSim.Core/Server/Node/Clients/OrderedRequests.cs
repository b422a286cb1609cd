using System.Runtime.InteropServices;

namespace RaftSim.Server;

/// <summary>
/// Requests sorted by id. Ids from one origin increase, so most requests are added at the end and removed from the front. Both
/// take amortized constant time.
/// </summary>
internal sealed class OrderedRequests
{
    private static readonly CommandOrder _order = new();

    // The slots before _first are empty.
    private readonly List<PendingRequest> _slots = [];
    private int _first;

    /// <summary>The number of requests.</summary>
    public int Count => _slots.Count - _first;

    /// <summary>The requests. They are valid until the next change.</summary>
    public ReadOnlySpan<PendingRequest> All => CollectionsMarshal.AsSpan(_slots)[_first..];

    /// <summary>Adds a request with a new id.</summary>
    public void Add(PendingRequest pending)
    {
        bool isLast = Count == 0 || _order.Compare(_slots[^1], pending) < 0;
        _slots.Insert(isLast ? _slots.Count : ~IndexOf(pending), pending);
    }

    /// <summary>Removes a request that was added.</summary>
    public void Remove(PendingRequest pending)
    {
        if (_slots[_first] == pending)
        {
            _slots[_first] = null!;
            _first++;
        }
        else
        {
            _slots.RemoveAt(IndexOf(pending));
        }

        if (_first > Count)
        {
            _slots.RemoveRange(0, _first);
            _first = 0;
        }
    }

    private int IndexOf(PendingRequest pending) => _slots.BinarySearch(_first, Count, pending, _order);

    private sealed class CommandOrder : IComparer<PendingRequest>
    {
        public int Compare(PendingRequest? x, PendingRequest? y)
        {
            CommandId left = x!.Command;
            CommandId right = y!.Command;
            int order = left.Origin.CompareTo(right.Origin);
            if (order == 0)
            {
                order = left.Incarnation.CompareTo(right.Incarnation);
            }

            return order != 0 ? order : left.Sequence.CompareTo(right.Sequence);
        }
    }
}
