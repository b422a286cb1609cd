using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft;

namespace RaftSim.DotNext;

/// <summary>An in-memory log entry of any kind. DotNext's equivalent type cannot hold a member list.</summary>
/// <param name="Term">The term.</param>
/// <param name="Content">The payload.</param>
internal readonly record struct BufferedEntry(long Term, ReadOnlyMemory<byte> Content) : IRaftLogEntry
{
    /// <inheritdoc/>
    public int? CommandId { get; init; }

    /// <inheritdoc/>
    public bool IsConfiguration { get; init; }

    /// <inheritdoc/>
    public bool IsReusable => true;

    /// <inheritdoc/>
    public long? Length => Content.Length;

    /// <inheritdoc/>
    public bool TryGetMemory(out ReadOnlyMemory<byte> memory)
    {
        memory = Content;
        return true;
    }

    /// <inheritdoc/>
    public ValueTask WriteToAsync<TWriter>(TWriter writer, CancellationToken token)
        where TWriter : IAsyncBinaryWriter =>
        writer.WriteAsync(Content, null, token);
}
