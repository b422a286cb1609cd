namespace RaftSim.Raft;

/// <summary>
/// Limits the bytes of the commands that a leader has accepted and not yet applied. It counts whole MiB, so that small
/// commands cost only an addition.
/// </summary>
internal sealed class UnappliedBytesLimiter
{
    private const int Mebibyte = 1 << 20;
    private const int MebibytesMax = 1_024;

    // For each MiB, the entry that completed it.
    private readonly Queue<LogIndex> _ends = new();
    private long _remainder;

    /// <summary>Counts the command at an index. Indexes must increase.</summary>
    public void Add(LogIndex index, int bytes)
    {
        for (_remainder += bytes; _remainder >= Mebibyte; _remainder -= Mebibyte)
        {
            _ends.Enqueue(index);
        }
    }

    /// <summary>Releases the commands up to an index, and returns whether the later ones have reached the limit.</summary>
    public bool IsFullAfter(LogIndex completed)
    {
        while (_ends.TryPeek(out LogIndex end) && end <= completed)
        {
            _ends.Dequeue();
        }

        return _ends.Count >= MebibytesMax;
    }

    /// <summary>Resets the count.</summary>
    public void Clear()
    {
        _ends.Clear();
        _remainder = 0;
    }
}
