using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.IO.Pipelines;
using System.Net.Sockets;

namespace RaftSim.Http;

/// <summary>
/// Wraps a connection's input below TLS, to tell a silent client from one whose bytes the server has yet to process.
/// </summary>
/// <param name="transport">The pipes of the socket.</param>
/// <param name="socket">The socket.</param>
/// <param name="onReceived">Called before the web server gets new bytes.</param>
internal sealed class ConnectionInput(IDuplexPipe transport, Socket socket, Action onReceived) : PipeReader, IDuplexPipe
{
    // TCP_INFO, and the offset of tcpi_bytes_received in linux/tcp.h.
    private const int TcpInfo = 11;
    private const int BytesReceivedOffset = 128;

    private const int YieldIntervalBytes = 16 << 10;

    private readonly PipeReader _input = transport.Input;
    private readonly Lock _gate = new();
    private ValueTask<ReadResult>? _pendingRead;
    private ReadOnlySequence<byte> _buffer;
    private long _consumed;
    private long _delivered;
    private long _yieldAt;

    /// <inheritdoc/>
    public PipeReader Input => this;

    /// <inheritdoc/>
    public PipeWriter Output => transport.Output;

    /// <summary>Whether the web server has read all bytes that have arrived, and waits for more. Thread-safe.</summary>
    public bool IsWaitingForClient()
    {
        try
        {
            // Checks the buffers in the order in which bytes pass through them, so that bytes that move meanwhile are not missed.
            if (socket.Available > 0 || BytesReceived() > Volatile.Read(ref _delivered))
            {
                return false;
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return true;
        }

        lock (_gate)
        {
            return _pendingRead is { IsCompleted: false };
        }
    }

    /// <inheritdoc/>
    [SuppressMessage("Reliability", "CA2012", Justification = "The stored task is only asked for its status.")]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        // A pipe's task stays completed until AdvanceTo, even after it was awaited.
        ValueTask<ReadResult> read = _input.ReadAsync(cancellationToken);
        SetPending(read);
        ReadResult result;
        try
        {
            result = await read.ConfigureAwait(false);
        }
        finally
        {
            SetPending(null);
        }

        // Input also causes work without starting a request: a TLS handshake, the frames of HTTP/2, a long body.
        if (_consumed >= _yieldAt)
        {
            _yieldAt = _consumed + YieldIntervalBytes;
            await FairScheduling.YieldAsync().ConfigureAwait(false);
        }

        Deliver(result.Buffer);
        return result;
    }

    /// <inheritdoc/>
    public override bool TryRead(out ReadResult result)
    {
        if (!_input.TryRead(out result))
        {
            return false;
        }

        Deliver(result.Buffer);
        return true;
    }

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        _consumed += _buffer.Slice(0, consumed).Length;
        _input.AdvanceTo(consumed, examined);
    }

    /// <inheritdoc/>
    public override void CancelPendingRead() => _input.CancelPendingRead();

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null) => _input.Complete(exception);

    private void SetPending(ValueTask<ReadResult>? read)
    {
        lock (_gate)
        {
            _pendingRead = read;
        }
    }

    private void Deliver(ReadOnlySequence<byte> buffer)
    {
        _buffer = buffer;
        if (_consumed + buffer.Length > _delivered)
        {
            onReceived();
            Volatile.Write(ref _delivered, _consumed + buffer.Length);
        }
    }

    // Also counts bytes that a thread has taken from the socket and not yet put into the pipe. Returns 0 if it is not known.
    private long BytesReceived()
    {
        Span<byte> info = stackalloc byte[BytesReceivedOffset + sizeof(long)];
        return OperatingSystem.IsLinux() && socket.GetRawSocketOption((int)SocketOptionLevel.Tcp, TcpInfo, info) == info.Length
            ? BitConverter.ToInt64(info[BytesReceivedOffset..])
            : 0;
    }
}
