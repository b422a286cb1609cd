using System.Diagnostics.CodeAnalysis;

namespace RaftSim.Autopilot;

/// <summary>
/// Finds items by server id. A list that is already ordered by id, as it should be, is searched in place. Most callers also look
/// up ids in ascending order, which a cursor serves without a binary search.
/// </summary>
/// <typeparam name="T">The type of the items.</typeparam>
internal sealed class IdLookup<T>
{
    private readonly IReadOnlyList<T> _items;
    private readonly Func<T, ServerId> _idOf;
    private int _next;

    public IdLookup(IReadOnlyList<T> items, Func<T, ServerId> idOf)
    {
        _idOf = idOf;
        _items = Sorted(items, idOf);
    }

    /// <summary>Returns the items ordered by id.</summary>
    public static IReadOnlyList<T> Sorted(IReadOnlyList<T> items, Func<T, ServerId> idOf) =>
        IsOrdered(items, idOf) ? items : [.. items.OrderBy(idOf)];

    /// <summary>Finds an item by its id.</summary>
    public bool TryFind(ServerId id, [MaybeNullWhen(false)] out T found)
    {
        if (_next < _items.Count && _idOf(_items[_next]) == id)
        {
            found = _items[_next];
            _next++;
            return true;
        }

        int low = 0;
        int high = _items.Count - 1;
        while (low <= high)
        {
            int middle = low + ((high - low) / 2);
            int order = _idOf(_items[middle]).CompareTo(id);
            if (order == 0)
            {
                found = _items[middle];
                _next = middle + 1;
                return true;
            }

            if (order < 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle - 1;
            }
        }

        found = default;
        return false;
    }

    private static bool IsOrdered(IReadOnlyList<T> items, Func<T, ServerId> idOf)
    {
        for (int i = 1; i < items.Count; i++)
        {
            if (idOf(items[i - 1]).CompareTo(idOf(items[i])) > 0)
            {
                return false;
            }
        }

        return true;
    }
}
