namespace RaftSim.Simulation;

/// <summary>
/// A list that grows and shrinks at its end, and is stored in pages. A single array for a log of thousands of entries
/// would be copied repeatedly as it grows, and arrays of that size are freed only in a full garbage collection.
/// </summary>
/// <typeparam name="T">The type of the items.</typeparam>
internal sealed class PagedList<T>
{
    private const int Shift = 8;
    private const int PageSize = 1 << Shift;

    private readonly List<T[]> _pages = [];

    /// <summary>The number of items.</summary>
    public int Count { get; private set; }

    /// <summary>An item, by its position from 0.</summary>
    public ref readonly T this[int position]
    {
        get
        {
            Invariant.Require((uint)position < (uint)Count, "the index must be in the list");
            return ref _pages[position >> Shift][position & (PageSize - 1)];
        }
    }

    /// <summary>Adds an item at the end.</summary>
    public void Add(in T item)
    {
        if (Count >> Shift == _pages.Count)
        {
            _pages.Add(new T[PageSize]);
        }

        _pages[Count >> Shift][Count & (PageSize - 1)] = item;
        Count++;
    }

    /// <summary>Replaces an item, or adds one after the end. Items in between get the default value.</summary>
    public void Put(int position, in T item)
    {
        while (Count <= position)
        {
            Add(default!);
        }

        _pages[position >> Shift][position & (PageSize - 1)] = item;
    }

    /// <summary>Removes everything after the first <paramref name="count"/> items.</summary>
    public void Truncate(int count)
    {
        if (count >= Count)
        {
            return;
        }

        while (Count > count)
        {
            Count--;
            _pages[Count >> Shift][Count & (PageSize - 1)] = default!;
        }

        int used = (Count + PageSize - 1) >> Shift;
        _pages.RemoveRange(used, _pages.Count - used);
    }
}
