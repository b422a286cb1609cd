namespace RaftSim.Raft;

/// <summary>
/// Limits the bytes of the commands that a leader has accepted and not yet applied. It counts whole MiB, so that small
/// commands cost only an addition.
/// </summary>
internal sealed class WaitingBytes
{
    private const int Mebibyte = 1 << 20;
    private const int MebibytesMax = 1_024;

    // For each MiB, the entry that completed it.
    private readonly Queue<LogIndex> _ends = new();
    private long _rest;

    /// <summary>Counts the command at an index. Indexes must increase.</summary>
    public void Add(LogIndex index, int bytes)
    {
        for (_rest += bytes; _rest >= Mebibyte; _rest -= Mebibyte)
        {
            _ends.Enqueue(index);
        }
    }

    /// <summary>Releases the commands up to an index, and returns whether the later ones have reached the limit.</summary>
    public bool IsFullAfter(LogIndex settled)
    {
        while (_ends.TryPeek(out LogIndex end) && end <= settled)
        {
            _ends.Dequeue();
        }

        return _ends.Count >= MebibytesMax;
    }

    /// <summary>Resets the count.</summary>
    public void Clear()
    {
        _ends.Clear();
        _rest = 0;
    }
}
