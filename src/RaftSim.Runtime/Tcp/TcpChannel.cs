using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;

namespace RaftSim.Runtime;

/// <summary>A TCP connection, with or without TLS.</summary>
/// <param name="socket">The socket.</param>
internal sealed class TcpChannel(Socket socket) : TransportChannel
{
    /// <summary>The first byte of every TLS connection: the handshake record type. Source: RFC 8446, section 5.1.</summary>
    public const byte TlsHandshake = 22;

    private readonly PolledSocket _polled = new(socket);
    private TlsInnerStream? _inner;
    private SslStream? _tls;

    /// <summary>The socket.</summary>
    public Socket Socket => _polled.Socket;

    public override bool IsSecure => _tls is not null;

    /// <inheritdoc cref="PolledSocket.Loop"/>
    public EventLoop? Loop
    {
        get => _polled.Loop;
        set => _polled.Loop = value;
    }

    public Task ConnectAsync(IPEndPoint remote, CancellationToken cancellation) => _polled.ConnectAsync(remote, cancellation);

    /// <summary>Whether the peer starts a TLS handshake. Waits for the first byte and peeks at it.</summary>
    public async Task<bool> BeginsWithTlsAsync(CancellationToken cancellation)
    {
        byte[] first = new byte[1];
        int count = await _polled.ReceiveAsync(first, SocketFlags.Peek, cancellation).ConfigureAwait(false);
        return count == 1 && first[0] == TlsHandshake;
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

        return await _polled.ReceiveAsync(buffer, SocketFlags.None, cancellation).ConfigureAwait(false);
    }

    /// <summary>Blocking receive for a dedicated thread; returns 0 at the end of the connection.</summary>
    public int Receive(Memory<byte> buffer)
    {
        if (_tls is null)
        {
            return _polled.Receive(buffer.Span);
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
            await _polled.SendAsync(bytes, cancellation).ConfigureAwait(false);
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

    public override async ValueTask WriteFramesAsync(ReadOnlyMemory<byte> frames)
    {
        ReadOnlyMemory<byte> rest = Encode(frames);
        int accepted = _polled.Send(rest.Span);
        rest = rest[accepted..];
        if (rest.IsEmpty)
        {
            return;
        }

        await Loop!.SwitchTo();
        await _polled.SendAsync(rest, CancellationToken.None).ConfigureAwait(false);
    }

    public override Stream ToStream(Action? disposed = null)
    {
        if (_tls is null)
        {
            return disposed is null ? new NetworkStream(Socket, ownsSocket: true) : new BorrowedStream(Socket, disposed);
        }

        _inner!.Disposed = disposed ?? _polled.Close;
        return _tls;
    }

    public override void Close()
    {
        _polled.Close();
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
        TlsInnerStream inner = new(_polled);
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
                MayBeHarmless = reason is null && (inner.HasEnded || e is SocketException),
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
