using System.Buffers;
using System.Net.Sockets;

namespace RaftSim.Runtime;

/// <summary>
/// The stream under an SslStream. Ciphertext goes to the socket, or to a buffer that the caller then sends as one non-blocking
/// batch.
/// </summary>
internal sealed class TlsInnerStream(PolledSocket socket) : Stream
{
    // A buffer that has grown beyond this in a burst is released afterwards.
    private const int RetainedBytesMax = 1 << 20;

    private readonly Lock _gate = new();
    private ArrayBufferWriter<byte>? _buffered;

    /// <summary>Called when the connection is no longer used.</summary>
    public Action? Disposed { get; set; }

    /// <summary>Whether the peer has sent anything.</summary>
    public bool HasReceived { get; private set; }

    /// <summary>Whether the peer has closed the connection.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>The bytes since the last <see cref="StartBuffering"/>.</summary>
    public ReadOnlyMemory<byte> Buffered
    {
        get
        {
            lock (_gate)
            {
                return _buffered!.WrittenMemory;
            }
        }
    }

    /// <inheritdoc/>
    public override bool CanRead => true;

    /// <inheritdoc/>
    public override bool CanWrite => true;

    /// <inheritdoc/>
    public override bool CanSeek => false;

    /// <inheritdoc/>
    public override long Length => throw NotSeekable();

    /// <inheritdoc/>
    public override long Position
    {
        get => throw NotSeekable();
        set => throw NotSeekable();
    }

    /// <summary>Empties the buffer, and redirects all further writes to it.</summary>
    public void StartBuffering()
    {
        lock (_gate)
        {
            if (_buffered is null or { Capacity: > RetainedBytesMax })
            {
                _buffered = new();
            }

            _buffered.ResetWrittenCount();
        }
    }

    /// <inheritdoc/>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        int count = await socket.ReceiveAsync(buffer, SocketFlags.None, cancellationToken).ConfigureAwait(false);
        HasReceived |= count > 0;
        HasEnded |= count == 0 && !buffer.IsEmpty;
        return count;
    }

    /// <inheritdoc/>
    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <inheritdoc/>
    public override int Read(Span<byte> buffer) => socket.Receive(buffer);

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    /// <inheritdoc/>
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        lock (_gate)
        {
            if (_buffered is not null)
            {
                _buffered.Write(buffer);
                return;
            }
        }

        while (!buffer.IsEmpty)
        {
            int sent = socket.Socket.Send(buffer);
            buffer = buffer[sent..];
        }
    }

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    /// <inheritdoc/>
    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (Volatile.Read(ref _buffered) is not null)
        {
            Write(buffer.Span);
            return;
        }

        await socket.SendAsync(buffer, cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <inheritdoc/>
    public override void Flush()
    {
    }

    /// <summary>Does nothing. The base class would call <see cref="Flush"/> on the thread pool.</summary>
    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <inheritdoc/>
    public override long Seek(long offset, SeekOrigin origin) => throw NotSeekable();

    /// <inheritdoc/>
    public override void SetLength(long value) => throw NotSeekable();

    private static InvalidOperationException NotSeekable() => new("a connection has no length and no position");

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        base.Dispose(disposing);
        Disposed?.Invoke();
    }
}
