namespace RaftSim.Raft;

/// <summary>
/// The Appends in flight to one follower, oldest first, each represented by its last index. Their number and bytes are limited,
/// so that copies of the log cannot pile up for a slow follower. Also used to limit the entries that were delivered to the state
/// machine but are not applied yet. Source: dissertation §10.2.1 (pipelining).
/// </summary>
internal sealed class Inflights(int appendsMax, long bytesMax = long.MaxValue)
{
    private (LogIndex Last, long Bytes)[] _ring = new (LogIndex, long)[Math.Min(appendsMax, 8)];
    private long _bytes;
    private int _start;

    /// <summary>The number of Appends in flight.</summary>
    public int Count { get; private set; }

    /// <summary>Whether an Append must be acknowledged before another one may be sent.</summary>
    public bool IsFull => Count == appendsMax || FreeBytes <= 0;

    /// <summary>The remaining byte budget; negative if the last Append was too large.</summary>
    public long FreeBytes => bytesMax - _bytes;

    /// <summary>Records that another Append was sent. Its last index is higher than that of the previous one.</summary>
    public void Add(LogIndex last, long bytes = 0)
    {
        Invariant.Require(!IsFull, "the messages in flight must fit into the window");
        if (Count == _ring.Length)
        {
            Grow();
        }

        _ring[Wrap(_start + Count)] = (last, bytes);
        _bytes += bytes;
        Count++;
    }

    /// <summary>Records that every Append that ends at or before <paramref name="match"/> was acknowledged.</summary>
    public void FreeThrough(LogIndex match)
    {
        while (Count > 0 && _ring[_start].Last <= match)
        {
            _bytes -= _ring[_start].Bytes;
            _start = Wrap(_start + 1);
            Count--;
        }
    }

    /// <summary>Clears the in-flight window, because the Appends are assumed to be lost.</summary>
    public void Clear()
    {
        _start = 0;
        _bytes = 0;
        Count = 0;
    }

    private int Wrap(int position) => position >= _ring.Length ? position - _ring.Length : position;

    private void Grow()
    {
        var larger = new (LogIndex, long)[(int)Math.Min((long)_ring.Length * 2, appendsMax)];
        for (int i = 0; i < Count; i++)
        {
            larger[i] = _ring[Wrap(_start + i)];
        }

        _ring = larger;
        _start = 0;
    }
}
