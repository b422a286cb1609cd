namespace RaftSim.Server;

/// <summary>
/// The latest events of this server's state machine. All readers share them, and each one keeps its own cursor, so a slow reader
/// costs no memory. They are not persisted: after a restart, replaying the log publishes them again at the same indexes.
/// </summary>
internal sealed class EventBuffer
{
    /// <summary>The maximum number of events retained.</summary>
    public const int EventsMax = 65_536;

    /// <summary>The maximum total size of the events retained.</summary>
    public const int BytesMax = 16 << 20;

    // A reader keeps one page alive while processing it, even after the buffer has evicted it.
    private const int PageEventsMax = 1_024;
    private const int PageBytesMax = 1 << 20;

    // The slots before _first are empty.
    private readonly List<EventBatch> _batches = [];
    private readonly Queue<(LogIndex Index, ulong IndexOffset)> _replacements = new();
    private int _first;
    private long _events;
    private long _bytes;
    private ulong _restoreIndexOffset;

    /// <summary>The index after which no event is missing, including the restore index offset.</summary>
    public LogIndex Start { get; private set; }

    /// <summary>The index up to which the state machine has applied the log, including the restore index offset.</summary>
    public LogIndex Applied { get; private set; }

    /// <summary>A reader whose cursor is below this index has new events, or has missed some.</summary>
    public LogIndex Latest => _first < _batches.Count ? _batches[^1].Index : Start;

    /// <summary>Buffers the events in the state machine's results. Returns whether there were any.</summary>
    public bool Add(IReadOnlyList<ApplyResult> results)
    {
        bool hasAdded = false;
        for (int i = 0; i < results.Count; i++)
        {
            if (results[i].Events is { } batch)
            {
                Add(batch);
                hasAdded = true;
            }
        }

        return hasAdded;
    }

    /// <summary>
    /// Records that the state will be replaced at an index of the log, by a snapshot or by an operator's restore. No events
    /// describe that change.
    /// </summary>
    /// <param name="index">The index in the log.</param>
    /// <param name="indexOffset">The <see cref="ClusterState.RestoreIndexOffset"/> from there on.</param>
    public void RecordReplacement(LogIndex index, ulong indexOffset) => _replacements.Enqueue((index, indexOffset));

    /// <summary>Records how far the state machine has applied the log. Must be called before the buffer is read.</summary>
    public void AdvanceTo(LogIndex applied)
    {
        while (_replacements.TryPeek(out (LogIndex Index, ulong IndexOffset) next) && next.Index <= applied)
        {
            _restoreIndexOffset = _replacements.Dequeue().IndexOffset;
            DropThrough(next.Index + _restoreIndexOffset);
        }

        Applied = applied + _restoreIndexOffset;
    }

    /// <summary>Returns the next events after an index.</summary>
    public WatchReply Read(LogIndex after)
    {
        if (after < Start)
        {
            return new WatchReply(Applied, []) { IsLost = true };
        }

        List<EventBatch> page = [];
        long events = 0;
        long bytes = 0;
        for (int at = FirstAfter(after); at < _batches.Count; at++)
        {
            if (events >= PageEventsMax || bytes >= PageBytesMax)
            {
                return new WatchReply(page[^1].Index, page);
            }

            page.Add(_batches[at]);
            events += _batches[at].Events.Count;
            bytes += _batches[at].CountBytes();
        }

        return new WatchReply(Applied, page);
    }

    private void Add(EventBatch batch)
    {
        _batches.Add(batch);
        _events += batch.Events.Count;
        _bytes += batch.CountBytes();
        while (_events > EventsMax || _bytes > BytesMax)
        {
            DropThrough(_batches[_first].Index);
        }
    }

    private void DropThrough(LogIndex index)
    {
        Start = LogIndex.Max(Start, index);
        for (; _first < _batches.Count && _batches[_first].Index <= index; _first++)
        {
            _events -= _batches[_first].Events.Count;
            _bytes -= _batches[_first].CountBytes();
            _batches[_first] = null!;
        }

        int retained = _batches.Count - _first;
        if (_first > retained)
        {
            _batches.RemoveRange(0, _first);
            _first = 0;
        }
    }

    private int FirstAfter(LogIndex index)
    {
        int low = _first;
        int high = _batches.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (_batches[middle].Index <= index)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low;
    }
}
