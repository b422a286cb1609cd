using System.IO.Pipelines;

namespace RaftSim.Runtime;

/// <summary>One end of a stream within this process.</summary>
internal sealed class LoopbackStream : Stream
{
    private readonly PipeReader _reader;
    private readonly PipeWriter _writer;
    private readonly Stream _input;
    private readonly Stream _output;
    private int _isDisposed;

    private LoopbackStream(PipeReader reader, PipeWriter writer)
    {
        _reader = reader;
        _writer = writer;
        _input = reader.AsStream(leaveOpen: true);
        _output = writer.AsStream(leaveOpen: true);
    }

    /// <summary>Called once, when this end is disposed.</summary>
    public Action? Disposed { private get; set; }

    /// <inheritdoc/>
    public override bool CanRead => true;

    /// <inheritdoc/>
    public override bool CanWrite => true;

    /// <inheritdoc/>
    public override bool CanSeek => false;

    /// <inheritdoc/>
    public override long Length => _input.Length;

    /// <inheritdoc/>
    public override long Position
    {
        get => _input.Position;
        set => _input.Position = value;
    }

    /// <summary>Creates the two ends of a stream.</summary>
    public static (LoopbackStream Near, LoopbackStream Far) Connect(PipeOptions? options = null)
    {
        Pipe outbound = new(options ?? PipeOptions.Default);
        Pipe inbound = new(options ?? PipeOptions.Default);
        return (new(inbound.Reader, outbound.Writer), new(outbound.Reader, inbound.Writer));
    }

    /// <inheritdoc/>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _input.ReadAsync(buffer, cancellationToken);

    /// <inheritdoc/>
    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        _input.ReadAsync(buffer, offset, count, cancellationToken);

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => _input.Read(buffer, offset, count);

    /// <inheritdoc/>
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        _output.WriteAsync(buffer, cancellationToken);

    /// <inheritdoc/>
    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        _output.WriteAsync(buffer, offset, count, cancellationToken);

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count) => _output.Write(buffer, offset, count);

    /// <inheritdoc/>
    public override void Flush() => _output.Flush();

    /// <inheritdoc/>
    public override Task FlushAsync(CancellationToken cancellationToken) => _output.FlushAsync(cancellationToken);

    /// <inheritdoc/>
    public override long Seek(long offset, SeekOrigin origin) => _input.Seek(offset, origin);

    /// <inheritdoc/>
    public override void SetLength(long value) => _input.SetLength(value);

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing && Interlocked.Exchange(ref _isDisposed, 1) == 0)
        {
            // A pending read returns the data received so far, and the peer sees end of stream.
            _reader.CancelPendingRead();
            _reader.Complete();
            _writer.Complete();
            Disposed?.Invoke();
        }

        base.Dispose(disposing);
    }
}
