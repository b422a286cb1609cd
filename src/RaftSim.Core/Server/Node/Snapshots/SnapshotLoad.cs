using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.Server;

/// <summary>A stored snapshot that is being restored into the state machine, chunk by chunk.</summary>
/// <param name="number">Identifies its operations in the apply stage.</param>
/// <param name="snapshot">The snapshot.</param>
internal sealed class SnapshotLoad(ulong number, in StoredSnapshot snapshot)
{
    private readonly SnapshotPrefix _prefix = new();

    public ulong Number { get; } = number;

    public StoredSnapshot Snapshot { get; } = snapshot;

    /// <summary>Why the manifest is missing.</summary>
    public string ManifestError => _prefix.Error ?? SnapshotPrefix.TruncatedError;

    /// <summary>The manifest at the beginning of the snapshot, once it has been read.</summary>
    public SnapshotManifest? Manifest { get; private set; }

    /// <summary>The next chunk to read.</summary>
    public ulong NextChunk { get; set; }

    /// <summary>The tag of the pending chunk read; <see langword="null"/> while no chunk is being read.</summary>
    public ulong? ReadTag { get; set; }

    /// <summary>The steps that the apply stage has not finished. The first one begins the restore.</summary>
    public int PendingSteps { get; set; } = 1;

    /// <summary>Whether the final chunk has been read.</summary>
    public bool IsAtEnd { get; set; }

    /// <summary>The bytes of content so far.</summary>
    public long Length { get; private set; }

    public SnapshotHandle Handle =>
        new(Snapshot.Last, Manifest!.ConfigurationIndex, Manifest.Configuration, Length);

    /// <summary>Consumes the manifest's bytes from a chunk's content, and returns the rest for the state machine.</summary>
    public ReadOnlyMemory<byte> Consume(ReadOnlyMemory<byte> content)
    {
        Length += content.Length;
        content = content[_prefix.Consume(content.Span)..];
        if (Manifest is null && _prefix.IsComplete)
        {
            Manifest = SnapshotMap.Decode(_prefix.Bytes);
        }

        return content;
    }
}
