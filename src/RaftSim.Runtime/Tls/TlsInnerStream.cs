using System.Buffers;
using System.Net.Sockets;

namespace RaftSim.Runtime;

/// <summary>
/// The stream under an SslStream. Ciphertext goes to the socket, or to a buffer that the caller then sends as one non-blocking
/// batch.
/// </summary>
internal sealed class TlsInnerStream(PolledSocket socket) : AsyncByteStream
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
    protected override void Dispose(bool disposing)
    {
        base.Dispose(disposing);
        Disposed?.Invoke();
    }
}
