namespace RaftSim.Raft;

/// <summary>
/// A cache of log pages that were read from disk, and a queue of page requests. One read is in progress at a time, and requests
/// are served in order, so every reader makes progress however few pages fit.
/// </summary>
/// <param name="bytesMax">The memory budget for all pages. The newest page is always kept.</param>
internal sealed class LogPages(long bytesMax)
{
    private readonly List<(LogEntry[] Entries, long Bytes)> _pages = [];
    private readonly Queue<LogIndex> _requested = new();
    private long _bytes;
    private LogIndex? _reading;
    private bool _isReadStale;

    /// <summary>The pages in memory.</summary>
    public IEnumerable<ReadOnlyMemory<LogEntry>> All => _pages.Select(static page => (ReadOnlyMemory<LogEntry>)page.Entries);

    /// <summary>Returns the cached entries starting at an index. On a cache miss, returns none and queues a read.</summary>
    public ReadOnlyMemory<LogEntry> FindOrRequest(LogIndex first)
    {
        ReadOnlyMemory<LogEntry> found = Find(first);
        if (found.IsEmpty && first != _reading && !_requested.Contains(first))
        {
            _requested.Enqueue(first);
        }

        return found;
    }

    /// <summary>Begins the next read within the given indexes, if one is queued and none is in progress.</summary>
    public bool TryBeginRead(LogIndex after, LogIndex last, out LogIndex first)
    {
        first = default;
        while (_reading is null && _requested.TryDequeue(out first))
        {
            if (first > after && first <= last && Find(first).IsEmpty)
            {
                _reading = first;
                _isReadStale = false;
                return true;
            }
        }

        return false;
    }

    /// <summary>Completes the read. Returns false if its entries are dropped, because the log may have changed there.</summary>
    public bool EndRead(LogEntry[] entries)
    {
        Invariant.Require(entries.Length > 0 && entries[0].Index == _reading, "a page must begin at the requested index");
        _reading = null;
        if (_isReadStale)
        {
            return false;
        }

        long bytes = LogBudget.CostOf(entries);
        _pages.Add((entries, bytes));
        for (_bytes += bytes; _bytes > bytesMax && _pages.Count > 1; _pages.RemoveAt(0))
        {
            _bytes -= _pages[0].Bytes;
        }

        return true;
    }

    /// <summary>Drops all pages, including the one that is being read.</summary>
    public void Clear()
    {
        _pages.Clear();
        _bytes = 0;
        _isReadStale = true;
    }

    private ReadOnlyMemory<LogEntry> Find(LogIndex first)
    {
        foreach ((LogEntry[] entries, _) in _pages)
        {
            if (entries[0].Index <= first && first <= entries[^1].Index)
            {
                return entries.AsMemory((int)(first - entries[0].Index));
            }
        }

        return default;
    }
}
