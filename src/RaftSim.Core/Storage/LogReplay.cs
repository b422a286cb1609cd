using System.Text;

namespace RaftSim.Storage;

/// <summary>Rebuilds the state from the log, frame by frame, and checks the invariants across frames.</summary>
/// <param name="paging">Limits the entries that are loaded; null to load all.</param>
internal sealed class LogReplay(LogPaging? paging = null)
{
    private const int EntryHeaderBytes = sizeof(ulong) + sizeof(byte) + sizeof(uint);

    // All entries while they fit the memory budget. After that only the always-loaded ones; the outline describes all.
    private readonly List<LogEntry> _entries = [];
    private readonly List<byte[]> _promises = [];
    private readonly PayloadCopier _copier = new();
    private LogMetadata? _outline;
    private long _loadedBytes;
    private ulong _count;
    private ClusterId _cluster;
    private HardState _hardState;
    private byte[]? _engineState;

    // The position before the first entry. The term is 0 if it is not known.
    private LogPosition _start;
    private LogIndex _restartedAfter;

    /// <summary>Called for every entry as it is appended, even one that is replaced later.</summary>
    internal Action<LogEntry>? Visit { get; set; }

    /// <summary>The ordinal of the next frame.</summary>
    internal ulong NextOrdinal { get; private set; } = 1;

    /// <summary>The ordinal of the last frame that contains a batch; 0 for none.</summary>
    internal ulong LastBatchOrdinal { get; private set; }

    /// <summary>
    /// The index of the first entry in the last frame; the index after <see cref="LastIndex"/> if the frame has no entries.
    /// </summary>
    internal LogIndex AppendedFrom { get; private set; } = new(1);

    /// <summary>The size of the last frame.</summary>
    internal int FrameBytes { get; private set; }

    internal LogIndex LastIndex => _start.Index + _count;

    /// <summary>The state described by everything read so far.</summary>
    internal LogCheckpoint LogCheckpoint => new(_cluster, _hardState, _count == 0 ? _start : PositionAt(LastIndex));

    /// <summary>Starts with a segment that is not the first one of the log.</summary>
    internal void Begin(in SegmentHeader header)
    {
        NextOrdinal = header.FirstOrdinal;
        _cluster = header.LogCheckpoint.Cluster;
        _hardState = header.LogCheckpoint.HardState;
        _start = header.LogCheckpoint.Last;
        AppendedFrom = LastIndex.Next;
    }

    internal RecoveredState ToState()
    {
        // A truncation reached into released segments. Segments are released only when a snapshot covers them, so a snapshot also
        // covers the entry that replaced the first truncated one. That entry need not be kept, and it provides the unknown term.
        if (_start.Index > LogIndex.Zero && _start.Term == Term.Zero && _count > 0)
        {
            _start = PositionAt(_start.Index.Next);
            _count--;
            _entries.RemoveAll(entry => entry.Index == _start.Index);
        }

        RecoveredState state = new()
        {
            Cluster = _cluster, HardState = _hardState, LogStart = _start, EngineState = _engineState, Promises = _promises,
        };
        return _outline is null
            ? state with { Entries = _entries }
            : state with { Unloaded = new UnloadedLog(LogCheckpoint.Last, _outline.Runs, _entries) };
    }

    /// <summary>Applies a frame with valid checksums; returns null, or the violated invariant.</summary>
    internal string? Apply(in FrameHeader header, ReadOnlySpan<byte> body)
    {
        AppendedFrom = LastIndex.Next;
        string? error = header.Kind == FrameKind.Batch ? ApplyBatch(body) : null;
        if (error is null)
        {
            if (header.Kind == FrameKind.Batch)
            {
                LastBatchOrdinal = header.Ordinal;
            }

            NextOrdinal = header.Ordinal + 1;
            FrameBytes = LogFormat.FrameBytes(header.BodyLength);
        }

        return error;
    }

    private string? ApplyBatch(ReadOnlySpan<byte> body)
    {
        FrameBodyReader reader = new(body);
        FrameBuffer.Parts parts = (FrameBuffer.Parts)reader.Byte();
        const FrameBuffer.Parts knownParts = FrameBuffer.Parts.Cluster | FrameBuffer.Parts.HardState
            | FrameBuffer.Parts.RestartAt | FrameBuffer.Parts.TruncateFrom | FrameBuffer.Parts.Entries
            | FrameBuffer.Parts.EngineState | FrameBuffer.Parts.Promise;
        if ((parts & ~knownParts) != FrameBuffer.Parts.None)
        {
            return $"the batch has parts that this program does not know ({parts:x})";
        }

        if (parts.HasFlag(FrameBuffer.Parts.Cluster))
        {
            _cluster = new(reader.UInt64(), reader.UInt64());
        }

        // See LogBatch.StartsOver.
        bool startsOver = _engineState is null && parts.HasFlag(FrameBuffer.Parts.EngineState | FrameBuffer.Parts.RestartAt);
        if (parts.HasFlag(FrameBuffer.Parts.HardState))
        {
            Term term = new(reader.UInt64());
            ServerId vote = new(Encoding.UTF8.GetString(reader.Bytes(reader.UInt16())));
            if (term < _hardState.Term && !startsOver)
            {
                return $"term {term} comes after term {_hardState.Term}";
            }

            _hardState = new(term, vote);
        }

        if (parts.HasFlag(FrameBuffer.Parts.RestartAt))
        {
            Restart(new LogPosition(new LogIndex(reader.UInt64()), new Term(reader.UInt64())));
            _restartedAfter = _start.Index;
        }

        if (parts.HasFlag(FrameBuffer.Parts.TruncateFrom) && Truncate(new(reader.UInt64())) is { } truncateError)
        {
            return truncateError;
        }

        if (parts.HasFlag(FrameBuffer.Parts.EngineState))
        {
            _engineState = reader.Bytes(reader.Int32()).ToArray();
        }

        if (parts.HasFlag(FrameBuffer.Parts.Promise))
        {
            _promises.Add(reader.Bytes(reader.Int32()).ToArray());
        }

        AppendedFrom = LastIndex.Next;
        string? error = parts.HasFlag(FrameBuffer.Parts.Entries) ? ApplyEntries(ref reader) : null;
        return error ?? (reader.IsAtEnd ? null : "the length of the batch does not match its parts");
    }

    private string? Truncate(LogIndex from)
    {
        if (from <= _restartedAfter || from > LastIndex.Next)
        {
            return $"the log goes from index {_restartedAfter.Next} to {LastIndex} and cannot be truncated at {from}";
        }

        if (from <= _start.Index)
        {
            Restart(new(from.Previous, Term.Zero));
            return null;
        }

        int keep = _entries.FindLastIndex(entry => entry.Index < from) + 1;
        _entries.RemoveRange(keep, _entries.Count - keep);
        _outline?.Truncate(from);
        _count = from - _start.Index - 1;
        return null;
    }

    private void Restart(in LogPosition start)
    {
        _entries.Clear();
        _start = start;
        _count = 0;
        _outline = null;
        _loadedBytes = 0;
    }

    private LogPosition PositionAt(LogIndex index) =>
        new(index, _outline?.TermAt(index) ?? _entries[(int)(index - _start.Index) - 1].Term);

    private string? ApplyEntries(ref FrameBodyReader reader)
    {
        int count = reader.Int32();
        LogIndex first = new(reader.UInt64());
        if (count < 0)
        {
            return $"the batch holds {count} entries";
        }

        if (first != LastIndex.Next)
        {
            return $"entry {first} follows entry {LastIndex}";
        }

        long payloadBytesLeft = Math.Max(0, reader.Remaining - ((long)count * EntryHeaderBytes));
        for (int i = 0; i < count && !reader.IsOverrun; i++)
        {
            Term term = new(reader.UInt64());
            EntryKind kind = (EntryKind)reader.Byte();
            ReadOnlySpan<byte> payload = reader.Bytes(reader.Int32());
            if (kind > EntryKind.Configuration)
            {
                // Never skip an unknown entry: everything after it may depend on what a later version wrote there.
                return $"entry {LastIndex.Next} has the unknown kind {(byte)kind}";
            }

            payloadBytesLeft -= payload.Length;
            if (payloadBytesLeft < 0)
            {
                return "the entries are longer than their batch";
            }

            Append(term, kind, payload);
        }

        return null;
    }

    private void Append(Term term, EntryKind kind, ReadOnlySpan<byte> payload)
    {
        _loadedBytes += payload.Length + LogBudget.EntryOverheadBytes;
        if (_outline is null && _loadedBytes > paging?.Budget.Tail)
        {
            Unload();
        }

        _count++;
        Visit?.Invoke(new(LastIndex, term, kind, payload.ToArray()));
        _outline?.Append(LastIndex, term, payload.Length);
        if (_outline is null || paging!.IsAlwaysLoaded(kind, payload))
        {
            _entries.Add(new(LastIndex, term, kind, _copier.Copy(payload)));
        }
    }

    private void Unload()
    {
        LogMetadata outline = new();
        _outline = outline;
        _entries.ForEach(entry => outline.Append(entry.Index, entry.Term, entry.Payload.Length));
        _entries.RemoveAll(entry => !paging!.IsAlwaysLoaded(entry.Kind, entry.Payload.Span));
        _entries.TrimExcess();
    }
}
