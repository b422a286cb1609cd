using RaftSim.Storage;

namespace RaftSim.Server;

/// <summary>
/// The sliding window of one snapshot download: which chunks to request, and which to write next. A chunk that has arrived is not
/// requested again, even if another server has to send the rest. At most <see cref="WindowBytes"/> or <see cref="WindowChunks"/>
/// are in flight or waiting to be written.
/// </summary>
/// <param name="from">The server that has the snapshot.</param>
/// <param name="last">The last entry that the snapshot includes.</param>
/// <param name="timeout">The timeout for one chunk on a fast link.</param>
/// <param name="now">The current time.</param>
internal sealed class SnapshotFetch(ServerId from, LogPosition last, Duration timeout, MonoTime now)
{
    // Requests queue behind earlier chunks, so retries make a slow link slower. The interval between chunks estimates the link's
    // speed. This caps that estimate, as a multiple of the timeout, because a lost request also makes an interval long.
    private const int ChunkIntervalMax = 3;

    public const int WindowBytes = 1 << 20;
    public const int WindowChunks = 32;

    private readonly SortedDictionary<ulong, ReadOnlyMemory<byte>> _arrived = [];
    private ulong _nextToRequest;
    private ulong _nextToWrite;
    private ulong _end = ulong.MaxValue;
    private MonoTime _arrivedAt = now;
    private MonoTime _progressAt = now;
    private Duration _chunkInterval;
    private Duration _chunkIntervalMax = timeout * ChunkIntervalMax;

    public ListeningClock Listening { get; init; } = new();

    public ServerId From { get; set; } = from;

    public LogPosition Last { get; } = last;

    /// <summary>Describes the snapshot, once the first chunk has arrived.</summary>
    public StoredSnapshot? Snapshot { get; private set; }

    /// <summary>When to request missing chunks again.</summary>
    public MonoTime RetryAt { get; private set; }

    /// <summary>When to abort unless another chunk arrives.</summary>
    public MonoTime AbortAt => Listening.Deadline(_progressAt, (timeout * 10) + (_chunkInterval * 8));

    /// <summary>The number of chunks accepted so far.</summary>
    public ulong AcceptedChunks { get; private set; }

    /// <summary>Whether a chunk was passed to the store and is not written yet.</summary>
    public bool IsChunkBeingWritten { get; private set; }

    /// <summary>Returns the next chunk to request; false if enough chunks are in flight.</summary>
    public bool TryNextToRequest(out ulong chunk)
    {
        ulong window = Snapshot is { } known ? (ulong)Math.Clamp(WindowBytes / known.ChunkBytes, 1, WindowChunks) : 1;
        while (_arrived.ContainsKey(_nextToRequest))
        {
            _nextToRequest++;
        }

        chunk = _nextToRequest;
        if (chunk >= _nextToWrite + window || chunk > _end)
        {
            return false;
        }

        _nextToRequest++;
        return true;
    }

    /// <summary>Records that a new chunk has arrived, or that one was written.</summary>
    public void RecordProgress(MonoTime at, bool hasArrived)
    {
        if (hasArrived)
        {
            _chunkInterval = CappedIntervalUntil(at);
            _arrivedAt = at;
        }

        _progressAt = at;
    }

    /// <summary>
    /// Records that a chunk has arrived again. Its request was not lost but slow, and the awaited chunks are queued behind it.
    /// </summary>
    public void RecordDuplicate(MonoTime at)
    {
        _chunkInterval = new(Math.Max(_chunkInterval.Nanos, Listening.Elapsed(_arrivedAt, at).Nanos));
        _chunkIntervalMax = new(Math.Max(_chunkIntervalMax.Nanos, _chunkInterval.Nanos));
        _arrivedAt = at;
        _progressAt = at;
        MarkRequested(at);
    }

    /// <summary>Whether a chunk was accepted before.</summary>
    public bool HasAccepted(ulong chunk) => chunk < _nextToWrite || _arrived.ContainsKey(chunk);

    /// <summary>Records that all chunks of the window have been requested.</summary>
    public void MarkRequested(MonoTime at)
    {
        // Until the first chunk shows the link's speed, each retry doubles the wait.
        Duration backoff = AcceptedChunks == 0 ? CappedIntervalUntil(at) : _chunkInterval * 4;
        RetryAt = at + timeout + backoff;
    }

    /// <summary>Rewinds the window, so that all missing chunks are requested again.</summary>
    public void RewindRequests() => _nextToRequest = _nextToWrite;

    /// <summary>
    /// Accepts a chunk. Returns false if it belongs to another snapshot than the chunks before, or if the message contains no
    /// chunk. Corrupt, unrequested and duplicate chunks are dropped.
    /// </summary>
    public bool TryAccept(SnapshotChunk chunk)
    {
        if (Snapshot is { } known && known != chunk.Snapshot)
        {
            return false;
        }

        StoredSnapshot snapshot = chunk.Snapshot;
        if (chunk.Bytes.IsEmpty || chunk.Number >= chunk.Chunks || snapshot.Id.IsNone
            || snapshot.ChunkBytes is < SnapshotFormat.ChunkBytesMin or > SnapshotFormat.ChunkBytesMax)
        {
            return false;
        }

        string? error = SnapshotFormat.CheckChunk(
            chunk.Bytes.Span, snapshot, chunk.Number, out int length, out bool isLast);
        bool isAwaited = chunk.Number >= _nextToWrite && chunk.Number < _nextToRequest;
        if (error is null && length == chunk.Bytes.Length && isAwaited)
        {
            Snapshot = snapshot;
            if (_arrived.TryAdd(chunk.Number, chunk.Bytes))
            {
                AcceptedChunks++;
            }

            _end = isLast ? chunk.Number : chunk.Chunks - 1;
        }

        return true;
    }

    /// <summary>Returns the next chunk to write, if it has arrived and the previous one is written.</summary>
    public bool TryNextToWrite(out ReadOnlyMemory<byte> chunk)
    {
        chunk = default;
        if (IsChunkBeingWritten || !_arrived.Remove(_nextToWrite, out chunk))
        {
            return false;
        }

        IsChunkBeingWritten = true;
        _nextToWrite++;
        _nextToRequest = Math.Max(_nextToRequest, _nextToWrite);
        return true;
    }

    /// <summary>Records that the store has written the chunk.</summary>
    public void MarkWritten() => IsChunkBeingWritten = false;

    private Duration CappedIntervalUntil(MonoTime at) => new(Math.Min((at - _arrivedAt).Nanos, _chunkIntervalMax.Nanos));
}
