using System.Net.WebSockets;

namespace RaftSim.Runtime;

/// <summary>
/// A WebSocket as a stream of bytes. Unlike <see cref="WebSocketStream"/>, it throws <see cref="IOException"/> as other streams
/// do, and disposing it does not wait for a close handshake with a peer that may be dead.
/// </summary>
internal sealed class WebSocketByteStream(WebSocket socket) : Stream
{
    private int _isDisposed;

    /// <summary>Called once, when the stream is disposed.</summary>
    public Action? Disposed { private get; set; }

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw NotSeekable();

    public override long Position
    {
        get => throw NotSeekable();
        set => throw NotSeekable();
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        try
        {
            ValueWebSocketReceiveResult result;
            do
            {
                result = await socket.ReceiveAsync(buffer, cancellationToken).ConfigureAwait(false);
            }
            while (result is { Count: 0, MessageType: not WebSocketMessageType.Close } && !buffer.IsEmpty);

            return result.Count;
        }
        catch (Exception fault) when (IsDisconnect(fault, cancellationToken))
        {
            throw new IOException(fault.Message, fault);
        }
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        try
        {
            await socket.SendAsync(buffer, WebSocketMessageType.Binary, endOfMessage: true, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (Exception fault) when (IsDisconnect(fault, cancellationToken))
        {
            throw new IOException(fault.Message, fault);
        }
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override int Read(byte[] buffer, int offset, int count) =>
        ReadAsync(buffer, offset, count, CancellationToken.None).GetAwaiter().GetResult();

    public override void Write(byte[] buffer, int offset, int count) =>
        WriteAsync(buffer, offset, count, CancellationToken.None).GetAwaiter().GetResult();

    public override void Flush()
    {
        // Every write is a complete message.
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override long Seek(long offset, SeekOrigin origin) => throw NotSeekable();

    public override void SetLength(long value) => throw NotSeekable();

    protected override void Dispose(bool disposing)
    {
        if (disposing && Interlocked.Exchange(ref _isDisposed, 1) == 0)
        {
            socket.Abort();
            socket.Dispose();
            Disposed?.Invoke();
        }

        base.Dispose(disposing);
    }

    // An aborted WebSocket cancels its pending operations.
    private static bool IsDisconnect(Exception fault, CancellationToken cancellation) =>
        fault is WebSocketException or ObjectDisposedException or OperationCanceledException
        && !cancellation.IsCancellationRequested;

    private static NotSupportedException NotSeekable() => new("a WebSocket cannot seek");
}
