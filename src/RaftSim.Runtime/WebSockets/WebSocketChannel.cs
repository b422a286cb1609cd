namespace RaftSim.Runtime;

/// <summary>
/// A connection inside a WebSocket. It carries the same bytes as one over TCP; message boundaries mean nothing.
/// </summary>
internal sealed class WebSocketChannel(WebSocketConnection connection, WebSocketByteStream stream) : TransportChannel
{
    // A WebSocket copies each message into a buffer of its size.
    private const int ChunkBytes = 32 << 10;

    public WebSocketChannel(WebSocketConnection connection) : this(connection, new(connection.Socket, connection.Revoked)) { }

    /// <inheritdoc cref="WebSocketConnection.Authenticate"/>
    public async Task AuthenticateAsync(CancellationToken cancellation)
    {
        try
        {
            await (connection.Authenticate?.Invoke(stream, cancellation) ?? Task.CompletedTask).ConfigureAwait(false);
        }
        catch (IOException fault)
        {
            throw ToSocketException(fault);
        }
    }

    public override async ValueTask<int> ReceiveAsync(Memory<byte> buffer, CancellationToken cancellation = default)
    {
        try
        {
            return await stream.ReadAsync(buffer, cancellation).ConfigureAwait(false);
        }
        catch (IOException fault)
        {
            throw ToSocketException(fault);
        }
    }

    public override async ValueTask SendAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellation)
    {
        try
        {
            await stream.WriteAsync(bytes, cancellation).ConfigureAwait(false);
        }
        catch (IOException fault)
        {
            throw ToSocketException(fault);
        }
    }

    public override async ValueTask WriteFramesAsync(ReadOnlyMemory<byte> frames)
    {
        for (int sent = 0; sent < frames.Length; sent += ChunkBytes)
        {
            await SendAsync(frames.Slice(sent, Math.Min(ChunkBytes, frames.Length - sent)), CancellationToken.None)
                .ConfigureAwait(false);
        }
    }

    public override Stream ToStream(Action? disposed = null)
    {
        stream.Disposed = disposed;
        return stream;
    }

    public override void Close() => stream.Dispose();
}
