using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;

namespace RaftSim.DotNext;

/// <summary>
/// A placeholder snapshot for DotNext: a log position without content. A follower that receives it fetches the content from the
/// leader in chunks, as with the built-in engine.
/// </summary>
/// <param name="last">The last entry that it includes.</param>
internal sealed class PlaceholderSnapshot(LogPosition last) : ISnapshot
{
    private static readonly byte[] _content = [1];

    /// <inheritdoc/>
    public long Index { get; } = (long)last.Index.Value;

    /// <inheritdoc/>
    public long Term { get; } = (long)last.Term.Value;

    /// <inheritdoc/>
    public bool IsReusable => true;

    /// <inheritdoc/>
    public long? Length => _content.Length;

    /// <inheritdoc/>
    public ValueTask WriteToAsync<TWriter>(TWriter writer, CancellationToken token)
        where TWriter : IAsyncBinaryWriter =>
        writer.Invoke(_content, token);
}
