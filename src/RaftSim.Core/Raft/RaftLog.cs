namespace RaftSim.Raft;

/// <summary>
/// The log in memory. It consists of chunks, and an entry in a chunk is never overwritten. So a slice that was handed
/// out stays intact even if the log is truncated later. Source: dissertation §3.5.
/// </summary>
internal sealed class RaftLog
{
    // A chunk of 1,024 entries with 40 bytes each stays out of the large-object heap. The first chunk is small to keep
    // small simulated clusters cheap.
    private const int ChunkEntriesMin = 64;
    private const int ChunkEntriesMax = 1024;

    private Chunk[] _chunks = new Chunk[4];
    private int _chunkCount;
    private bool _tailIsSealed = true;

    /// <summary>The position before the first remaining entry; (0, 0) if the log was never compacted.</summary>
    public LogPosition Start { get; private set; }

    /// <summary>The index of the last entry; that of <see cref="Start"/> if the log is empty.</summary>
    public LogIndex LastIndex { get; private set; }

    /// <summary>The term of the last entry; that of <see cref="Start"/> if the log is empty.</summary>
    public Term LastTerm { get; private set; }

    /// <summary>Returns the entry at an index after the start, up to the last index.</summary>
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

        return index == Start.Index ? Start.Term : this[index].Term;
    }

    /// <summary>Whether the log has an entry with this index and term. The start counts as an entry.</summary>
    public bool Has(in LogPosition position) =>
        position.Index >= Start.Index && position.Index <= LastIndex && TermAt(position.Index) == position.Term;

    /// <summary>
    /// Drops all entries and starts the log again after a position, because a snapshot replaces it (dissertation §5.2).
    /// </summary>
    public void Restart(in LogPosition start)
    {
        Array.Clear(_chunks, 0, _chunkCount);
        _chunkCount = 0;
        _tailIsSealed = true;
        Start = start;
        LastIndex = start.Index;
        LastTerm = start.Term;
    }

    /// <summary>
    /// Drops the entries up to <paramref name="through"/>, which a snapshot covers. Memory is freed in whole chunks,
    /// and slices that were handed out stay readable. Dissertation §5.1.
    /// </summary>
    public void Compact(LogIndex through)
    {
        Invariant.Require(through >= Start.Index && through <= LastIndex, "the compaction index must be in the log");
        Start = new LogPosition(through, TermAt(through));
        int dropped = 0;
        while (dropped < _chunkCount && _chunks[dropped].First + (ulong)_chunks[dropped].Count <= through.Next)
        {
            dropped++;
        }

        Array.Copy(_chunks, dropped, _chunks, 0, _chunkCount - dropped);
        Array.Clear(_chunks, _chunkCount - dropped, dropped);
        _chunkCount -= dropped;
        _tailIsSealed |= _chunkCount == 0;
    }

    /// <summary>Appends the next entry. Its term must be at least that of the last one.</summary>
    public void Append(in LogEntry entry)
    {
        Invariant.Require(entry.Index == LastIndex.Next, "entries must be appended without a gap");
        Invariant.Require(entry.Term >= LastTerm && entry.Term > Term.Zero, "terms in the log must not decrease");
        if (_tailIsSealed || _chunks[_chunkCount - 1].Count == _chunks[_chunkCount - 1].Entries.Length)
        {
            AddChunk();
        }

        ref Chunk tail = ref _chunks[_chunkCount - 1];
        tail.Entries[tail.Count++] = entry;
        LastIndex = entry.Index;
        LastTerm = entry.Term;
    }

    /// <summary>
    /// Drops the entry at <paramref name="from"/> and all later ones. Slices that were handed out stay readable.
    /// </summary>
    public void Truncate(LogIndex from)
    {
        Invariant.Require(from > Start.Index && from <= LastIndex, "only existing entries can be truncated");
        while (_chunkCount > 0 && _chunks[_chunkCount - 1].First >= from)
        {
            _chunks[--_chunkCount] = default;
        }

        if (_chunkCount > 0)
        {
            ref Chunk tail = ref _chunks[_chunkCount - 1];
            tail.Count = (int)Math.Min((ulong)tail.Count, from - tail.First);
        }

        // New entries go into a new chunk, because slices of the dropped entries may still be in flight.
        _tailIsSealed = true;
        LastIndex = from.Previous;
        LastTerm = LastIndex == Start.Index ? Start.Term : this[LastIndex].Term;
    }

    /// <summary>
    /// Returns the entries from <paramref name="first"/> to at most <paramref name="last"/> that are in one chunk; at
    /// least one.
    /// </summary>
    public ReadOnlyMemory<LogEntry> Slice(LogIndex first, LogIndex last)
    {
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

    private void AddChunk()
    {
        if (_chunkCount == _chunks.Length)
        {
            Array.Resize(ref _chunks, _chunkCount * 2);
        }

        int capacity = (int)Math.Clamp(LastIndex.Value, ChunkEntriesMin, ChunkEntriesMax);
        _chunks[_chunkCount++] = new Chunk { Entries = new LogEntry[capacity], First = LastIndex.Next };
        _tailIsSealed = false;
    }

    private ref readonly Chunk ChunkOf(LogIndex index)
    {
        Invariant.Require(index > Start.Index && index <= LastIndex, "the index must be in the log");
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
    }
}
