namespace RaftSim.Storage;

/// <summary>
/// Reads entries back from the segments of an open log, a page at a time. It returns only entries from frames with valid
/// checksums. It does no I/O; the log reads the bytes for it.
/// </summary>
/// <param name="pageBytesMax">The memory budget of a page. A single entry may exceed it.</param>
internal sealed class PageReader(long pageBytesMax)
{
    private readonly List<LogEntry> _entries = [];
    private readonly PayloadCopier _copier = new();
    private byte[] _bytes = [];
    private LogExtent _extent;
    private LogIndex _next;
    private LogIndex _last;
    private long _bytesLeft;
    private LogEntry[]? _page;

    /// <summary>The file locations of all entries.</summary>
    public LogExtents Extents { get; } = new(pageBytesMax);

    /// <summary>Begins a page with entries from the first to at most the last index. Returns the read for it.</summary>
    public (FileId File, long Offset, Memory<byte> Buffer) Begin(LogIndex first, LogIndex last)
    {
        _extent = Extents.Find(first);
        _next = first;
        _last = LogIndex.Min(last, _extent.Last);
        _bytesLeft = pageBytesMax;
        int length = (int)(_extent.End - _extent.Offset);
        if (_bytes.Length < length)
        {
            _bytes = new byte[Math.Max(length, Math.Min(2L * length, pageBytesMax))];
        }

        return (LogFormat.NameOf(_extent.Segment), _extent.Offset, _bytes.AsMemory(0, length));
    }

    /// <summary>
    /// Decodes the bytes that were read. Returns any corruption, or <see langword="null"/> if the page is ready.
    /// </summary>
    public LogDamage? End(DiskId disk, int length)
    {
        uint salt = LogFormat.SaltOf(disk, _extent.Segment);
        for (int at = 0; _next <= _last;)
        {
            ReadOnlySpan<byte> rest = _bytes.AsSpan(at, length - at);
            string? corruption = LogFormat.TryReadFrameHeader(rest, salt, _extent.Offset + at, out FrameHeader header)
                ? SegmentReader.CheckBody(rest, header)
                : "the checksum of the frame header does not match";
            if (corruption is not null)
            {
                return new LogDamage(
                    LogFormat.NameOf(_extent.Segment), _extent.Offset + at, $"{corruption}; entry {_next} is lost");
            }

            if (header.Kind == FrameKind.Batch)
            {
                DecodeEntries(new FrameBodyReader(rest.Slice(LogFormat.FrameHeaderBytes, header.BodyLength)));
            }

            at += LogFormat.FrameBytes(header.BodyLength);
        }

        _page = [.. _entries];
        _entries.Clear();

        // Earlier releases wrote much larger frames.
        if (_bytes.Length > 2 * pageBytesMax)
        {
            _bytes = [];
        }

        return null;
    }

    /// <summary>Takes the page that was read. Returns <see langword="null"/> if no page is ready.</summary>
    public LogEntry[]? Take()
    {
        LogEntry[]? page = _page;
        _page = null;
        return page;
    }

    // The content of the frame is valid: this process wrote it, or validated it at startup.
    private void DecodeEntries(FrameBodyReader reader)
    {
        var parts = (FrameBuffer.Parts)reader.Byte();
        if (!parts.HasFlag(FrameBuffer.Parts.Entries))
        {
            return;
        }

        // Skips the parts before the entries.
        reader.Bytes(parts.HasFlag(FrameBuffer.Parts.Cluster) ? 2 * sizeof(ulong) : 0);
        if (parts.HasFlag(FrameBuffer.Parts.HardState))
        {
            reader.UInt64();
            reader.Bytes(reader.UInt16());
        }

        reader.Bytes(parts.HasFlag(FrameBuffer.Parts.RestartAt) ? 2 * sizeof(ulong) : 0);
        reader.Bytes(parts.HasFlag(FrameBuffer.Parts.TruncateFrom) ? sizeof(ulong) : 0);
        reader.Bytes(parts.HasFlag(FrameBuffer.Parts.EngineState) ? reader.Int32() : 0);
        int count = reader.Int32();
        LogIndex first = new(reader.UInt64());
        for (int i = 0; i < count && _next <= _last; i++)
        {
            LogIndex index = first + (ulong)i;
            Term term = new(reader.UInt64());
            var kind = (EntryKind)reader.Byte();
            ReadOnlySpan<byte> payload = reader.Bytes(reader.Int32());
            if (index != _next)
            {
                continue;
            }

            _bytesLeft -= payload.Length + LogBudget.EntryOverheadBytes;
            if (_bytesLeft < 0 && _entries.Count > 0)
            {
                _last = _next.Previous;
                return;
            }

            _entries.Add(new LogEntry(index, term, kind, _copier.Copy(payload)));
            _next = index.Next;
        }
    }
}
