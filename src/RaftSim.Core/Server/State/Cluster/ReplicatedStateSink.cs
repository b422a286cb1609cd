using RaftSim.Storage;
using RaftSim.Wire;

namespace RaftSim.Server;

/// <summary>
/// Restores the whole replicated state from a snapshot, in pieces of any size. <see cref="Write"/> and <see cref="Commit"/> throw
/// <see cref="InvariantException"/> if the content is corrupt or truncated.
/// </summary>
internal sealed class ReplicatedStateSink : ISnapshotSink
{
    private readonly ClusterState _cluster;
    private readonly ISnapshotSink _inner;
    private readonly SnapshotPrefix _prefix;
    private readonly bool _isArchive;

    internal ReplicatedStateSink(ClusterState cluster, ISnapshotSink inner, bool isArchive)
    {
        _cluster = cluster;
        _inner = inner;
        _isArchive = isArchive;
        _prefix = isArchive
            ? new($"manifest, whose limit is {Limits.ArchivedManifestBytesMax >> 20} MiB,", Limits.ArchivedManifestBytesMax)
            : new();
    }

    /// <summary>
    /// The cluster's part of the snapshot, including the membership; <see langword="null"/> until it has been written.
    /// </summary>
    public SnapshotManifest? Manifest { get; private set; }

    /// <inheritdoc/>
    public void Write(ReadOnlySpan<byte> bytes)
    {
        bytes = bytes[_prefix.Consume(bytes)..];
        if (_prefix.Error is { } problem)
        {
            throw new InvariantException(problem);
        }

        if (Manifest is null && _prefix.IsComplete)
        {
            Manifest = SnapshotMap.Decode(_prefix.Bytes, _isArchive);
        }

        if (!bytes.IsEmpty)
        {
            _inner.Write(bytes);
        }
    }

    /// <inheritdoc/>
    public void Commit()
    {
        SnapshotManifest manifest = Manifest ?? throw new InvariantException(SnapshotPrefix.TruncatedError);
        _inner.Commit();
        _cluster.Restore(manifest);
    }

    /// <inheritdoc/>
    public void Dispose() => _inner.Dispose();
}
