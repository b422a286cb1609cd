using System.Net;
using System.Net.Sockets;

namespace RaftSim.Runtime;

/// <summary>A socket whose async calls complete on an <see cref="EventLoop"/>; without one, on the thread pool.</summary>
internal sealed class PolledSocket(Socket socket)
{
    private volatile EventLoop? _loop;
    private volatile bool _isClosed;

    // Set by a zero-byte read, with which SslStream waits for data before it allocates a buffer.
    private bool _isReadable;

    public Socket Socket => socket;

    public bool IsClosed => _isClosed;

    /// <summary>The loop. It may change while no call is pending.</summary>
    public EventLoop? Loop
    {
        get => _loop;
        set
        {
            _loop = value;
            socket.Blocking = value is null;
        }
    }

    public async Task ConnectAsync(IPEndPoint remote, CancellationToken cancellation)
    {
        if (_loop is not { } loop)
        {
            await socket.ConnectAsync(remote, cancellation).ConfigureAwait(false);
            return;
        }

        StartConnect(remote);
        await loop.WaitAsync(this, SelectMode.SelectWrite, cancellation).ConfigureAwait(false);
        ThrowIfFailed((SocketError)(int)socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!);
    }

    /// <summary>Receives data; 0 at the end of the connection.</summary>
    public async ValueTask<int> ReceiveAsync(Memory<byte> buffer, SocketFlags flags, CancellationToken cancellation)
    {
        if (_loop is not { } loop)
        {
            return await socket.ReceiveAsync(buffer, flags, cancellation).ConfigureAwait(false);
        }

        while (true)
        {
            if (!_isReadable)
            {
                await loop.WaitAsync(this, SelectMode.SelectRead, cancellation).ConfigureAwait(false);
            }

            if (TryReceive(buffer.Span, flags) is { } count)
            {
                return count;
            }
        }
    }

    /// <summary>Blocks until data arrives; 0 at the end of the connection.</summary>
    public int Receive(Span<byte> buffer)
    {
        while (true)
        {
            if (!_isReadable)
            {
                _ = socket.Poll(Timeout.InfiniteTimeSpan, SelectMode.SelectRead);
            }

            if (TryReceive(buffer, SocketFlags.None) is { } count)
            {
                return count;
            }
        }
    }

    /// <summary>Sends all bytes.</summary>
    public async ValueTask SendAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellation)
    {
        while (!bytes.IsEmpty)
        {
            if (_loop is not { } loop)
            {
                int sent = await socket.SendAsync(bytes, cancellation).ConfigureAwait(false);
                bytes = bytes[sent..];
                continue;
            }

            int accepted = Send(bytes.Span);
            bytes = bytes[accepted..];
            if (!bytes.IsEmpty)
            {
                await loop.WaitAsync(this, SelectMode.SelectWrite, cancellation).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Returns how many bytes the OS has accepted. It blocks only without a loop.</summary>
    public int Send(ReadOnlySpan<byte> bytes)
    {
        int sent = 0;
        SocketError error = SocketError.Success;
        while (sent < bytes.Length && error == SocketError.Success)
        {
            sent += socket.Send(bytes[sent..], SocketFlags.None, out error);
        }

        ThrowIfFailed(error);
        return sent;
    }

    /// <summary>Closes the socket immediately, and ends its pending calls.</summary>
    public void Close()
    {
        // Disposing a socket waits until no Select uses it.
        _isClosed = true;
        _loop?.Wake();
        TcpSockets.Close(socket);
    }

    private static void ThrowIfFailed(SocketError error)
    {
        if (error is not (SocketError.Success or SocketError.WouldBlock))
        {
            throw new SocketException((int)error);
        }
    }

    private void StartConnect(IPEndPoint remote)
    {
        try
        {
            socket.Connect(remote);
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.WouldBlock or SocketError.InProgress)
        {
            // The socket becomes writable when the outcome is known.
        }
    }

    private int? TryReceive(Span<byte> buffer, SocketFlags flags)
    {
        _isReadable = buffer.IsEmpty;
        if (buffer.IsEmpty)
        {
            return 0;
        }

        int count = socket.Receive(buffer, flags, out SocketError error);
        ThrowIfFailed(error);
        return error == SocketError.Success ? count : null;
    }
}
