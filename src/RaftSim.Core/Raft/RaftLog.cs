namespace RaftSim.Raft;

/// <summary>
/// The in-memory Raft log. The newest entries are stored in append-only chunks, so a slice that was returned stays intact even if
/// the log is truncated later. For older entries it keeps only metadata (terms and sizes) and a cache of the pages last read from
/// disk. Source: dissertation §3.5.
/// </summary>
internal sealed class RaftLog(LogBudget budget)
{
    // A chunk of 1,024 entries with 40 bytes each stays out of the large-object heap. The first chunk is small to keep
    // small simulated clusters cheap.
    private const int ChunkEntriesMin = 64;
    private const int ChunkEntriesMax = 1024;

    private readonly LogPages _pages = new(budget.Window);
    private readonly LogMetadata _unloaded = new();
    private Chunk[] _chunks = new Chunk[4];
    private int _chunkCount;
    private long _chunkBytes;
    private bool _tailIsSealed = true;

    /// <summary>Creates a log that keeps all entries in memory.</summary>
    public RaftLog()
        : this(LogBudget.Unlimited)
    {
    }

    /// <summary>The position before the first remaining entry; (0, 0) if the log was never compacted.</summary>
    public LogPosition Start { get; private set; }

    /// <summary>The index of the last entry; that of <see cref="Start"/> if the log is empty.</summary>
    public LogIndex LastIndex { get; private set; }

    /// <summary>The term of the last entry; that of <see cref="Start"/> if the log is empty.</summary>
    public Term LastTerm { get; private set; }

    /// <summary>The last index that is in no chunk; at least that of the start.</summary>
    public LogIndex UnloadedThrough => _chunkCount == 0 ? LastIndex : LogIndex.Max(Start.Index, _chunks[0].First.Previous);

    /// <summary>The entries of all chunks and pages.</summary>
    public IEnumerable<ReadOnlyMemory<LogEntry>> InMemory => _chunks.Take(_chunkCount)
        .Select(static chunk => new ReadOnlyMemory<LogEntry>(chunk.Entries, 0, chunk.Count))
        .Concat(_pages.All);

    /// <summary>Returns the entry at an index after <see cref="UnloadedThrough"/>, up to the last index.</summary>
    public ref readonly LogEntry this[LogIndex index]
    {
        get
        {
            ref readonly Chunk chunk = ref ChunkOf(index);
            return ref chunk.Entries[(int)(index - chunk.First)];
        }
    }

    /// <summary>Returns the term at an index from the start (inclusive) to the last index.</summary>
    public Term TermAt(LogIndex index)
    {
        if (index == LastIndex)
        {
            return LastTerm;
        }

        return index == Start.Index ? Start.Term : StoredTermAt(index);
    }

    /// <summary>Returns the payload size of an entry; an estimate if it is only on disk.</summary>
    public int BytesAt(LogIndex index) => index > UnloadedThrough ? this[index].Payload.Length : _unloaded.MeanBytesAt(index);

    /// <summary>Returns the memory cost of the chunks that have entries after an index.</summary>
    public long BytesAfter(LogIndex index)
    {
        long bytes = 0;
        for (int i = _chunkCount - 1; i >= 0 && _chunks[i].Last > index; i--)
        {
            bytes += _chunks[i].Bytes;
        }

        return bytes;
    }

    /// <summary>Whether the log has an entry with this index and term. The start counts as an entry.</summary>
    public bool Has(in LogPosition position) =>
        position.Index >= Start.Index && position.Index <= LastIndex && TermAt(position.Index) == position.Term;

    /// <summary>
    /// Whether a position in a leader's log shows that it lacks the entries through a commit index. Terms never decrease along a
    /// log, so this also decides for a compacted or later index. The term of the start counts only if it is the commit index,
    /// because a migration may have estimated it.
    /// </summary>
    public bool ContradictsCommitted(in LogPosition position, LogIndex commit)
    {
        if (position.Index > commit)
        {
            return position.Term < TermAt(commit);
        }

        bool isTermKnown = position.Index > Start.Index || position.Index == commit;
        return isTermKnown ? !Has(position) : position.Term > TermAt(commit);
    }

    /// <summary>
    /// Drops all entries and resets the log to start after a position, because a snapshot replaces it (dissertation §5.2).
    /// </summary>
    public void Restart(in LogPosition start)
    {
        DropChunks(_chunkCount);
        _unloaded.Clear();
        _pages.Clear();
        Start = start;
        LastIndex = start.Index;
        LastTerm = start.Term;
    }

    /// <summary>Replaces the log with a recovered one.</summary>
    public void Load(RecoveredState recovered)
    {
        Restart(recovered.LogStart);
        if (recovered.Unloaded is { } unloaded)
        {
            _unloaded.Append(unloaded.Runs);
            (LastIndex, LastTerm) = unloaded.Last;
        }

        foreach (LogEntry entry in recovered.Entries)
        {
            Append(entry);
        }
    }

    /// <summary>Evicts the oldest chunks while the memory budget is exceeded, but only if their entries are durable.</summary>
    public void Evict(LogIndex durable)
    {
        while (_chunkBytes > budget.Tail && _chunks[0].Last <= durable)
        {
            foreach (ref readonly LogEntry entry in _chunks[0].Entries.AsSpan(0, _chunks[0].Count))
            {
                _unloaded.Append(entry.Index, entry.Term, entry.Payload.Length);
            }

            DropChunks(1);
        }
    }

    /// <summary>Returns the index range to read from disk next, if any.</summary>
    public bool TryBeginRead(out LogIndex first, out LogIndex last)
    {
        last = UnloadedThrough;
        return _pages.TryBeginRead(Start.Index, last, out first);
    }

    /// <summary>Caches the entries that were read from disk.</summary>
    public void EndRead(LogEntry[] entries)
    {
        if (!_pages.EndRead(entries))
        {
            return;
        }

        foreach (ref readonly LogEntry entry in entries.AsSpan())
        {
            Invariant.Require(entry.Index < Start.Index || Has(new(entry.Index, entry.Term)), "the disk must hold this log");
        }
    }

    /// <summary>
    /// Drops the entries up to <paramref name="through"/>, which a snapshot covers. Memory is freed in whole chunks, and slices
    /// that were returned earlier stay readable. Dissertation §5.1.
    /// </summary>
    public void Compact(LogIndex through)
    {
        Invariant.Require(through >= Start.Index && through <= LastIndex, "the compaction index must be in the log");
        Start = new LogPosition(through, TermAt(through));
        int dropped = 0;
        while (dropped < _chunkCount && _chunks[dropped].Last <= through)
        {
            dropped++;
        }

        DropChunks(dropped);
        _unloaded.Compact(through);
        _pages.Clear();
    }

    /// <summary>
    /// Compacts what a snapshot covers, except for the trailing entries. It never goes beyond the durable index: entries that
    /// are not in a batch yet still have to be written.
    /// </summary>
    public void CompactBefore(LogIndex snapshotEnd, LogIndex durable, RaftOptions options)
    {
        LogIndex through = LogIndex.Min(snapshotEnd, durable);
        ulong kept = snapshotEnd - through;
        long bytes = 0;
        while (through > Start.Index && kept < options.TrailingEntries)
        {
            bytes += BytesAt(through);
            if (bytes > options.TrailingBytes)
            {
                break;
            }

            through = through.Previous;
            kept++;
        }

        CompactIfKept(through);
    }

    /// <summary>Drops the entries up to an index, unless the log starts there or later already.</summary>
    public void CompactIfKept(LogIndex through)
    {
        if (through > Start.Index)
        {
            Compact(through);
        }
    }

    /// <summary>Appends the next entry. Its term must be at least that of the last one.</summary>
    public void Append(in LogEntry entry)
    {
        Invariant.Require(entry.Index == LastIndex.Next, "entries must be appended without a gap");
        Invariant.Require(entry.Term >= LastTerm && entry.Term > Term.Zero, "terms in the log must not decrease");
        long bytes = LogBudget.CostOf(entry);
        if (_tailIsSealed || _chunks[_chunkCount - 1].IsFull || _chunks[_chunkCount - 1].Bytes + bytes > budget.Chunk)
        {
            AddChunk();
        }

        ref Chunk tail = ref _chunks[_chunkCount - 1];
        tail.Entries[tail.Count++] = entry;
        tail.Bytes += bytes;
        _chunkBytes += bytes;
        LastIndex = entry.Index;
        LastTerm = entry.Term;
    }

    /// <summary>
    /// Drops the entry at <paramref name="from"/> and all later ones. Slices that were returned earlier stay readable.
    /// </summary>
    public void Truncate(LogIndex from)
    {
        Invariant.Require(from > Start.Index && from <= LastIndex, "only existing entries can be truncated");
        while (_chunkCount > 0 && _chunks[_chunkCount - 1].First >= from)
        {
            _chunkBytes -= _chunks[--_chunkCount].Bytes;
            _chunks[_chunkCount] = default;
        }

        if (_chunkCount > 0)
        {
            ref Chunk tail = ref _chunks[_chunkCount - 1];
            tail.Count = (int)Math.Min((ulong)tail.Count, from - tail.First);
            _chunkBytes -= tail.Bytes;
            tail.Bytes = LogBudget.CostOf(tail.Entries.AsSpan(0, tail.Count));
            _chunkBytes += tail.Bytes;
        }

        _unloaded.Truncate(from);
        _pages.Clear();

        // New entries go into a new chunk, because slices of the dropped entries may still be in flight.
        _tailIsSealed = true;
        LastIndex = from.Previous;
        LastTerm = LastIndex == Start.Index ? Start.Term : StoredTermAt(LastIndex);
    }

    /// <summary>
    /// Returns the entries from <paramref name="first"/> to at most <paramref name="last"/> that are in one chunk or page. If the
    /// first one is not in memory, returns none, and queues a disk read.
    /// </summary>
    public ReadOnlyMemory<LogEntry> Slice(LogIndex first, LogIndex last)
    {
        if (first <= UnloadedThrough)
        {
            ReadOnlyMemory<LogEntry> page = _pages.FindOrRequest(first);
            return page[..(int)Math.Min((ulong)page.Length, last - first + 1)];
        }

        ref readonly Chunk chunk = ref ChunkOf(first);
        int start = (int)(first - chunk.First);
        int count = (int)Math.Min((ulong)(chunk.Count - start), last - first + 1);
        return chunk.Entries.AsMemory(start, count);
    }

    /// <summary>
    /// Returns the largest index at or before <paramref name="index"/> with a term of at most <paramref name="term"/>,
    /// or 0 if there is no such index. If the result would lie before the start, where terms are no longer known,
    /// returns some index before the start. A log that has <paramref name="term"/> at <paramref name="index"/> can
    /// match this one no later than at the result, because terms never decrease along a log (dissertation §3.5).
    /// </summary>
    public LogIndex LastWithTermAtMost(LogIndex index, Term term)
    {
        if (index < Start.Index)
        {
            return index;
        }

        if (Start.Term > term)
        {
            return Start.Index.Previous;
        }

        ulong low = Start.Index.Value;
        ulong high = LogIndex.Min(index, LastIndex).Value;
        while (low < high)
        {
            ulong middle = high - ((high - low) / 2);
            if (TermAt(new LogIndex(middle)) <= term)
            {
                low = middle;
            }
            else
            {
                high = middle - 1;
            }
        }

        return new LogIndex(low);
    }

    private Term StoredTermAt(LogIndex index) => index > UnloadedThrough ? this[index].Term : _unloaded.TermAt(index);

    private void DropChunks(int count)
    {
        foreach (ref readonly Chunk chunk in _chunks.AsSpan(0, count))
        {
            _chunkBytes -= chunk.Bytes;
        }

        Array.Copy(_chunks, count, _chunks, 0, _chunkCount - count);
        Array.Clear(_chunks, _chunkCount - count, count);
        _chunkCount -= count;
        _tailIsSealed |= _chunkCount == 0;
    }

    private void AddChunk()
    {
        if (_chunkCount == _chunks.Length)
        {
            Array.Resize(ref _chunks, _chunkCount * 2);
        }

        long fitting = Math.Max(1, budget.Chunk / LogBudget.EntryOverheadBytes);
        long capacity = Math.Min(fitting, (long)Math.Clamp(LastIndex.Value, ChunkEntriesMin, ChunkEntriesMax));
        _chunks[_chunkCount++] = new Chunk { Entries = new LogEntry[capacity], First = LastIndex.Next };
        _tailIsSealed = false;
    }

    private ref readonly Chunk ChunkOf(LogIndex index)
    {
        Invariant.Require(index > UnloadedThrough && index <= LastIndex, "the index must be in the log");
        int low = 0;
        int high = _chunkCount - 1;
        if (_chunks[high].First <= index)
        {
            return ref _chunks[high];
        }

        while (low < high)
        {
            int middle = high - ((high - low) / 2);
            if (_chunks[middle].First <= index)
            {
                low = middle;
            }
            else
            {
                high = middle - 1;
            }
        }

        return ref _chunks[low];
    }

    private struct Chunk
    {
        public LogEntry[] Entries;
        public LogIndex First;
        public int Count;
        public long Bytes;

        public readonly LogIndex Last => First.Previous + (ulong)Count;

        public readonly bool IsFull => Count == Entries.Length;
    }
}
