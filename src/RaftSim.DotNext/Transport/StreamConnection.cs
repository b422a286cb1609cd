using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;

namespace RaftSim.DotNext;

/// <summary>Adapts a stream to a <see cref="ConnectionContext"/>.</summary>
internal sealed class StreamConnection : ConnectionContext, IDuplexPipe
{
    // DotNext writes a request in blocks of this size, each with a system call.
    private const int BufferBytes = 32 << 10;

    private readonly Stream _stream;

    public StreamConnection(DeadlineStream stream, Action<byte>? beforeRequest = null)
    {
        _stream = stream;

        // A timeout also cancels the request handler, which holds a lock that vote requests need.
        ConnectionClosed = stream.Expired;
        PipeReader buffered = PipeReader.Create(stream, new StreamPipeReaderOptions(bufferSize: BufferBytes, leaveOpen: true));
        Input = new ExactReader(buffered, beforeRequest);
        Output = PipeWriter.Create(stream, new StreamPipeWriterOptions(minimumBufferSize: BufferBytes, leaveOpen: true));
        Transport = this;
    }

    /// <inheritdoc/>
    public PipeReader Input { get; }

    /// <inheritdoc/>
    public PipeWriter Output { get; }

    /// <inheritdoc/>
    public override string ConnectionId { get; set; } = "";

    /// <inheritdoc/>
    public override IFeatureCollection Features { get; } = new FeatureCollection();

    /// <inheritdoc/>
    public override IDictionary<object, object?> Items { get; set; } = new Dictionary<object, object?>();

    /// <inheritdoc/>
    public override IDuplexPipe Transport { get; set; }

    /// <inheritdoc/>
    public override void Abort(ConnectionAbortedException abortReason) => _stream.Dispose();

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        await _stream.DisposeAsync().ConfigureAwait(false);
        await base.DisposeAsync().ConfigureAwait(false);
    }
}
