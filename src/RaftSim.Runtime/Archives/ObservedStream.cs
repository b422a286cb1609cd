namespace RaftSim.Runtime;

/// <summary>Wraps a stream and passes each chunk read to an observer. A read fills its buffer unless the stream ends.</summary>
/// <param name="source">The stream. It is not disposed.</param>
/// <param name="observe">Receives each chunk before the reader does.</param>
internal sealed class ObservedStream(Stream source, Func<ReadOnlyMemory<byte>, ValueTask> observe) : Stream
{
    /// <summary>The exception from a failed read of the source; <see langword="null"/> if no read has failed.</summary>
    public IOException? Failure { get; private set; }

    public override bool CanRead => true;

    public override bool CanSeek => source.CanSeek;

    public override bool CanWrite => false;

    public override long Length => source.Length;

    public override long Position
    {
        get => source.Position;
        set => source.Position = value;
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        int read;
        try
        {
            read = await source
                .ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, cancellationToken).ConfigureAwait(false);
        }
        catch (IOException e)
        {
            Failure = e;
            throw;
        }

        await observe(buffer[..read]).ConfigureAwait(false);
        return read;
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override long Seek(long offset, SeekOrigin origin) => source.Seek(offset, origin);

    public override void Flush()
    {
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException("use ReadAsync");

    public override void SetLength(long value) => throw new NotSupportedException("it is read-only");

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException("it is read-only");
}
