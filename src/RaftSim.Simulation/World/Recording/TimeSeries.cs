using System.Collections;

namespace RaftSim.Simulation.Recording;

/// <summary>A time-ordered list whose oldest items can be dropped.</summary>
/// <typeparam name="T">The item type.</typeparam>
internal sealed class TimeSeries<T>(Func<T, long> timeOf) : IReadOnlyCollection<T>
{
    private const int CompactThreshold = 1024;

    private readonly List<T> _items = [];
    private int _first;

    /// <inheritdoc/>
    public int Count => _items.Count - _first;

    public void Add(in T item) => _items.Add(item);

    /// <summary>The time of the item at an index; after the end that of the last item, and 0 if there are no items.</summary>
    public long TimeAt(int index) => Count == 0 ? 0 : timeOf(_items[_first + Math.Min(index, Count - 1)]);

    /// <summary>Drops the items before a time, up to the first one that is not before it.</summary>
    public void DropBefore(long time, Action<T> onDropped)
    {
        while (Count > 0 && timeOf(_items[_first]) < time)
        {
            onDropped(_items[_first]);
            _items[_first++] = default!;
        }

        if (_first > CompactThreshold && _first > _items.Count / 2)
        {
            _items.RemoveRange(0, _first);
            _first = 0;
        }
    }

    /// <summary>The last item that meets a condition; the default value if no item does.</summary>
    public T? LastOrNull(Predicate<T> predicate)
    {
        int index = Count == 0 ? -1 : _items.FindLastIndex(_items.Count - 1, Count, predicate);
        return index < 0 ? default : _items[index];
    }

    public IEnumerator<T> GetEnumerator()
    {
        for (int i = _first; i < _items.Count; i++)
        {
            yield return _items[i];
        }
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
