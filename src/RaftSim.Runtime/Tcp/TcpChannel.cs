using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;

namespace RaftSim.Runtime;

/// <summary>A TCP connection, with or without TLS.</summary>
/// <param name="socket">The connected socket.</param>
internal sealed class TcpChannel(Socket socket) : TransportChannel
{
    /// <summary>The first byte of every TLS connection: the handshake record type. Source: RFC 8446, section 5.1.</summary>
    public const byte TlsHandshake = 22;

    private TlsInnerStream? _inner;
    private SslStream? _tls;

    /// <summary>The connected socket.</summary>
    public Socket Socket => socket;

    public override bool IsSecure => _tls is not null;

    /// <summary>
    /// While set, reads wait for readability through the acceptor instead of .NET's async socket engine. Continuations may then
    /// run on the acceptor's thread.
    /// </summary>
    public TcpAcceptor? Acceptor
    {
        get;
        set
        {
            field = value;
            _inner?.Acceptor = value;
        }
    }

    /// <summary>Whether the peer starts a TLS handshake. Waits for the first byte and peeks at it.</summary>
    public async Task<bool> BeginsWithTlsAsync(CancellationToken cancellation)
    {
        await Acceptor!.WhenReadableAsync(socket, cancellation).ConfigureAwait(false);
        byte[] first = new byte[1];
        return socket.Receive(first, SocketFlags.Peek) == 1 && first[0] == TlsHandshake;
    }

    /// <summary>
    /// Performs the server side of the TLS handshake on an inbound connection. Throws <see cref="TcpHandshakeException"/>
    /// if that fails.
    /// </summary>
    public Task AcceptTlsAsync(TlsCertificates certificates, CancellationToken cancellation) => AuthenticateAsync(
        (tls, onRejected) => tls.AuthenticateAsServerAsync(certificates.ListenerOptions(onRejected), cancellation));

    /// <summary>
    /// Performs the client side of the TLS handshake on an outbound connection. Throws <see cref="TcpHandshakeException"/>
    /// if that fails.
    /// </summary>
    public Task ConnectTlsAsync(TlsCertificates certificates, CancellationToken cancellation) => AuthenticateAsync(
        (tls, onRejected) => tls.AuthenticateAsClientAsync(certificates.DialerOptions(onRejected), cancellation));

    public override async ValueTask<int> ReceiveAsync(Memory<byte> buffer, CancellationToken cancellation = default)
    {
        if (_tls is not null)
        {
            try
            {
                return await _tls.ReadAsync(buffer, cancellation).ConfigureAwait(false);
            }
            catch (IOException e)
            {
                throw ToSocketException(e);
            }
        }

        if (Acceptor is not null)
        {
            await Acceptor.WhenReadableAsync(socket, cancellation).ConfigureAwait(false);
        }

        return await socket.ReceiveAsync(buffer, cancellation).ConfigureAwait(false);
    }

    /// <summary>Blocking receive for a dedicated thread; returns 0 at the end of the connection.</summary>
    public int Receive(Memory<byte> buffer)
    {
        if (_tls is null)
        {
            // The handshake may have left the socket in non-blocking mode. A plain read would then register it with the async
            // socket engine, and depend on the engine's shared event thread.
            _ = socket.Poll(Timeout.InfiniteTimeSpan, SelectMode.SelectRead);
            int count = socket.Receive(buffer.Span, SocketFlags.None, out SocketError error);
            return error == SocketError.Success ? count : 0;
        }

        try
        {
            return _tls.Read(buffer.Span);
        }
        catch (IOException)
        {
            return 0;
        }
    }

    public override async ValueTask SendAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellation)
    {
        if (_tls is null)
        {
            _ = await socket.SendAsync(bytes, cancellation).ConfigureAwait(false);
            return;
        }

        try
        {
            await _tls.WriteAsync(bytes, cancellation).ConfigureAwait(false);
        }
        catch (IOException e)
        {
            throw ToSocketException(e);
        }
    }

    public override async ValueTask WriteFramesAsync(ReadOnlyMemory<byte> frames, TimeSpan timeout, TimeProvider time)
    {
        ReadOnlyMemory<byte> rest = Encode(frames);
        SocketError error = SocketError.Success;
        while (!rest.IsEmpty && error == SocketError.Success)
        {
            rest = rest[socket.Send(rest.Span, SocketFlags.None, out error)..];
        }

        if (error is not (SocketError.Success or SocketError.WouldBlock))
        {
            throw new SocketException((int)error);
        }

        while (!rest.IsEmpty)
        {
            using CancellationTokenSource timer = new(timeout, time);
            rest = rest[await socket.SendAsync(rest[..Math.Min(rest.Length, ChunkBytes)], timer.Token).ConfigureAwait(false)..];
        }
    }

    public override Stream ToStream(Action? disposed = null)
    {
        if (_tls is null)
        {
            return disposed is null ? new NetworkStream(socket, ownsSocket: true) : new BorrowedStream(socket, disposed);
        }

        _inner!.Disposed = disposed ?? (() => TcpSockets.Close(socket));
        return _tls;
    }

    public override void Close()
    {
        TcpSockets.Close(socket);
        _tls?.Dispose();
    }

    // Returns the wire bytes for the data (encrypted under TLS), valid until the next call. After the first call, all sends
    // must go through this method.
    private ReadOnlyMemory<byte> Encode(ReadOnlyMemory<byte> data)
    {
        if (_tls is null)
        {
            return data;
        }

        try
        {
            _inner!.StartBuffering();
            _tls.Write(data.Span);
            return _inner.Buffered;
        }
        catch (Exception e) when (e is IOException or InvalidOperationException)
        {
            // The reader detects the closed connection and cleans up.
            Close();
            throw new ObjectDisposedException("the connection has ended", e);
        }
    }

    private async Task AuthenticateAsync(Func<SslStream, Action<string>, Task> authenticate)
    {
        TlsInnerStream inner = new(socket) { Acceptor = Acceptor };
        SslStream tls = new(inner);
        string? reason = null;
        try
        {
            await authenticate(tls, rejection => reason = rejection).ConfigureAwait(false);
            _inner = inner;
            _tls = tls;
        }
        catch (Exception e)
        {
            // Releases the handshake's memory immediately, also after a timeout.
            await tls.DisposeAsync().ConfigureAwait(false);
            if (e is not (IOException or AuthenticationException or SocketException or CryptographicException))
            {
                throw;
            }

            throw new TcpHandshakeException(reason ?? $"TLS failed: {e.GetBaseException().Message}", e)
            {
                Cause = TcpRejection.Certificate,
                IsPlaintextPeer = !inner.HasReceived,
            };
        }
    }

    private sealed class BorrowedStream(Socket socket, Action disposed) : NetworkStream(socket, ownsSocket: false)
    {
        protected override void Dispose(bool disposing)
        {
            base.Dispose(disposing);
            disposed();
        }
    }
}
