namespace RaftSim.Server;

/// <summary>
/// Buffers a snapshot source that writes only complete items, and therefore returns 0 when the next item does not fit into the
/// remaining buffer. Without this wrapper, that would be mistaken for the end of the stream.
/// </summary>
/// <param name="source">The source. An item must fit into <see cref="ItemBytesMax"/>.</param>
internal sealed class WholeReads(ISnapshotSource source) : ISnapshotSource
{
    /// <summary>A source that returns 0 for a buffer of this size has ended.</summary>
    public const int ItemBytesMax = 4_096;

    private byte[]? _items;
    private ReadOnlyMemory<byte> _rest;

    public int Read(Span<byte> buffer)
    {
        int read = _rest.IsEmpty ? source.Read(buffer) : 0;
        if (read == 0 && _rest.IsEmpty && buffer.Length < ItemBytesMax)
        {
            _items ??= new byte[ItemBytesMax];
            _rest = _items.AsMemory(0, source.Read(_items));
        }

        if (!_rest.IsEmpty)
        {
            read = Math.Min(_rest.Length, buffer.Length);
            _rest.Span[..read].CopyTo(buffer);
            _rest = _rest[read..];
        }

        return read;
    }

    public void Dispose() => source.Dispose();
}
