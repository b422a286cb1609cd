using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.Server;

/// <summary>A local snapshot that is being taken. One chunk at a time is filled and written.</summary>
/// <param name="number">Identifies its operations in the apply stage.</param>
/// <param name="handle">Describes the snapshot to the consensus engine.</param>
/// <param name="stored">Describes the snapshot to the store.</param>
/// <param name="manifest">The first part of its content.</param>
internal sealed class SnapshotInProgress(
    ulong number, SnapshotHandle handle, in StoredSnapshot stored, SnapshotManifest manifest)
{
    private readonly byte[] _chunk = new byte[SnapshotFormat.ChunkHeaderBytes + stored.ChunkBytes];
    private SnapshotManifest _manifest = manifest;
    private int _filled;
    private ReadOnlyMemory<byte> _prefix;
    private ulong _nextChunk;

    public ulong Number { get; } = number;

    public SnapshotHandle Handle { get; } = handle;

    public StoredSnapshot Stored { get; } = stored;

    /// <summary>The last entry that it includes.</summary>
    public LogIndex Through => Handle.Last.Index;

    /// <summary>Whether the state has been captured and the file begun.</summary>
    public bool IsCaptured { get; private set; }

    /// <summary>The bytes of content so far.</summary>
    public long Length { get; private set; }

    /// <summary>Adds skips that were agreed after the manifest was described, and before the state was captured.</summary>
    public void AddSkips(Skip[] skips) => _manifest = _manifest with { Skips = [.. _manifest.Skips.Union(skips)] };

    /// <summary>Completes the manifest with the checksum of the state, which has been captured now.</summary>
    public void MarkCaptured(RunningChecksum? checksum)
    {
        _prefix = SnapshotPrefix.Of(SnapshotMap.Encode(_manifest with { Checksum = checksum }));
        IsCaptured = true;
    }

    /// <summary>Begins the next chunk. Returns the part of it that the state machine has to fill.</summary>
    public Memory<byte> NextChunk()
    {
        int copied = Math.Min(_prefix.Length, Stored.ChunkBytes);
        _prefix[..copied].CopyTo(_chunk.AsMemory(SnapshotFormat.ChunkHeaderBytes));
        _prefix = _prefix[copied..];
        _filled = SnapshotFormat.ChunkHeaderBytes + copied;
        return _chunk.AsMemory(_filled);
    }

    /// <summary>
    /// Seals and returns the chunk, after the state machine has filled <paramref name="read"/> bytes of it.
    /// </summary>
    public ReadOnlyMemory<byte> Seal(int read)
    {
        bool isLast = _filled + read < _chunk.Length;
        Memory<byte> chunk = _chunk.AsMemory(0, _filled + read);
        Length += chunk.Length - SnapshotFormat.ChunkHeaderBytes;
        SnapshotFormat.SealChunk(chunk.Span, Stored.Id, _nextChunk++, isLast);
        return chunk;
    }
}
