namespace RaftSim.Server;

/// <summary>
/// Buffers a snapshot source that writes only complete items, and therefore returns 0 when the next item does not fit into the
/// remaining buffer. Without this wrapper, that would be mistaken for the end of the stream.
/// </summary>
/// <param name="source">The source. An item must fit into <see cref="ItemBytesMax"/>.</param>
internal sealed class ItemBufferingSource(ISnapshotSource source) : ISnapshotSource
{
    /// <summary>A source that returns 0 for a buffer of this size has ended.</summary>
    public const int ItemBytesMax = 4_096;

    private byte[]? _items;
    private ReadOnlyMemory<byte> _buffered;

    public int Read(Span<byte> buffer)
    {
        int read = _buffered.IsEmpty ? source.Read(buffer) : 0;
        if (read == 0 && _buffered.IsEmpty && buffer.Length < ItemBytesMax)
        {
            _items ??= new byte[ItemBytesMax];
            _buffered = _items.AsMemory(0, source.Read(_items));
        }

        if (!_buffered.IsEmpty)
        {
            read = Math.Min(_buffered.Length, buffer.Length);
            _buffered.Span[..read].CopyTo(buffer);
            _buffered = _buffered[read..];
        }

        return read;
    }

    public void Dispose() => source.Dispose();
}
