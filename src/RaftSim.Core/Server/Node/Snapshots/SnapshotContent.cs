using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.Server;

/// <summary>Splits the content of a stored snapshot, chunk by chunk, into its manifest and the state.</summary>
internal sealed class SnapshotContent(in StoredSnapshot snapshot)
{
    private readonly SnapshotPrefix _prefix = new();

    public StoredSnapshot Snapshot { get; } = snapshot;

    /// <summary>Why the manifest is missing.</summary>
    public string ManifestError => _prefix.Error ?? SnapshotPrefix.TruncatedError;

    /// <summary>The manifest at the beginning of the snapshot, once it has been read.</summary>
    public SnapshotManifest? Manifest { get; private set; }

    /// <summary>The bytes of content so far.</summary>
    public long Length { get; private set; }

    public SnapshotHandle Handle => new(Snapshot.Last, Manifest!.ConfigurationIndex, Manifest.Configuration, Length);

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
