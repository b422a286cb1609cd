using System.Net.WebSockets;

namespace RaftSim.Runtime;

/// <summary>
/// A WebSocket as a stream of bytes. Unlike <see cref="WebSocketStream"/>, it throws <see cref="IOException"/> as other streams
/// do, and disposing it does not wait for a close handshake with a peer that may be dead.
/// </summary>
/// <param name="socket">The WebSocket.</param>
/// <param name="revoked">Aborts the WebSocket.</param>
internal sealed class WebSocketByteStream(WebSocket socket, CancellationToken revoked) : AsyncByteStream
{
    // A receive completes only when its buffer or its frame is full, and a slow link must show progress to the keepalives.
    private const int ReceiveBytesMax = 16 << 10;

    private readonly CancellationTokenRegistration _revocation = revoked.Register(() => Abort(socket));
    private int _isDisposed;

    /// <summary>Called once, when the stream is disposed.</summary>
    public Action? Disposed { private get; set; }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        try
        {
            ValueWebSocketReceiveResult result;
            do
            {
                result = await socket.ReceiveAsync(buffer[..Math.Min(buffer.Length, ReceiveBytesMax)], cancellationToken)
                    .ConfigureAwait(false);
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

    protected override void Dispose(bool disposing)
    {
        if (disposing && Interlocked.Exchange(ref _isDisposed, 1) == 0)
        {
            _revocation.Unregister();
            Abort(socket);
            Disposed?.Invoke();
        }

        base.Dispose(disposing);
    }

    private static void Abort(WebSocket socket)
    {
        try
        {
            socket.Abort();
            socket.Dispose();
        }
        catch (ObjectDisposedException)
        {
            // The abort ends the socket's reader and with it the request, whose HttpContext ASP.NET Core then tries to abort.
        }
    }

    // An aborted WebSocket cancels its pending operations.
    private static bool IsDisconnect(Exception fault, CancellationToken cancellation) =>
        fault is WebSocketException or ObjectDisposedException or OperationCanceledException
        && !cancellation.IsCancellationRequested;
}
