using System.IO.Pipelines;

namespace RaftSim.Runtime;

/// <summary>One end of a stream within this process.</summary>
internal sealed class LoopbackStream : AsyncByteStream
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
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        _output.WriteAsync(buffer, cancellationToken);

    /// <inheritdoc/>
    public override void Flush() => _output.Flush();

    /// <inheritdoc/>
    public override Task FlushAsync(CancellationToken cancellationToken) => _output.FlushAsync(cancellationToken);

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
