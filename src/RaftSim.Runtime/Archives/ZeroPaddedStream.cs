namespace RaftSim.Runtime;

/// <summary>
/// Buffers the input of a <see cref="System.IO.Compression.GZipStream"/>, which stops silently at the first byte that starts no
/// gzip member, and does not tell where that was. Each read either ends with a byte that is not zero, or has only zeros. So the
/// last read shows whether more than padding was left over.
/// </summary>
/// <param name="source">The stream. It is not disposed.</param>
/// <param name="bufferBytes">The size of each read from <paramref name="source"/>.</param>
internal sealed class ZeroPaddedStream(Stream source, int bufferBytes) : Stream
{
    private readonly byte[] _buffer = new byte[bufferBytes];
    private Memory<byte> _unread;
    private bool _wasLastReadZeros;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException("it is not seekable");

    public override long Position
    {
        get => throw new NotSupportedException("it is not seekable");
        set => throw new NotSupportedException("it is not seekable");
    }

    /// <summary>Reads the rest, and returns whether it and the last read have only zeros.</summary>
    public async Task<bool> SkipPaddingAsync(CancellationToken cancellation)
    {
        while (_wasLastReadZeros && !_unread.Span.ContainsAnyExcept((byte)0))
        {
            await FillAsync(cancellation).ConfigureAwait(false);
            if (_unread.IsEmpty)
            {
                return true;
            }
        }

        return false;
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_unread.IsEmpty)
        {
            await FillAsync(cancellationToken).ConfigureAwait(false);
        }

        int available = Math.Min(buffer.Length, _unread.Length);
        int beforeZeros = _unread.Span[..available].LastIndexOfAnyExcept((byte)0) + 1;
        _wasLastReadZeros = beforeZeros == 0;
        int count = _wasLastReadZeros ? available : beforeZeros;
        _unread[..count].CopyTo(buffer);
        _unread = _unread[count..];
        return count;
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override void Flush()
    {
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException("use ReadAsync");

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException("it is not seekable");

    public override void SetLength(long value) => throw new NotSupportedException("it is read-only");

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException("it is read-only");

    private async ValueTask FillAsync(CancellationToken cancellation) =>
        _unread = _buffer.AsMemory(0, await source.ReadAsync(_buffer, cancellation).ConfigureAwait(false));
}
