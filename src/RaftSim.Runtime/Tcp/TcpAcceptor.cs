using System.Net;
using System.Net.Sockets;

namespace RaftSim.Runtime;

/// <summary>
/// Accepts connections and waits for their first bytes with Socket.Select on a dedicated thread. .NET's async I/O would keep a
/// socket registered with its event engine until it is closed, so each later message would also wake unrelated threads.
/// </summary>
internal sealed class TcpAcceptor : IDisposable
{
    private static readonly TimeSpan _selectTimeout = TimeSpan.FromSeconds(1);

    // A loopback socket connected to itself. A datagram interrupts Select, so that it restarts immediately with the new sockets.
    private readonly Socket _wakeSocket = NewWakeSocket();
    private readonly Socket _listener;
    private readonly Action<Socket> _accepted;
    private readonly Func<SocketException, TimeSpan> _failed;
    private readonly ManualResetEventSlim _closing = new();
    private readonly Lock _gate = new();
    private readonly List<(Socket Socket, TaskCompletionSource Readable)> _waiting = [];
    private readonly Thread _thread;

    /// <summary>Prepares the thread, which <see cref="Start"/> starts.</summary>
    /// <param name="name">The name of the thread.</param>
    /// <param name="listener">The listening socket, which the caller owns.</param>
    /// <param name="accepted">Called for each new connection, on the acceptor's thread.</param>
    /// <param name="failed">Called when accepting fails. Returns the backoff before the next attempt.</param>
    public TcpAcceptor(string name, Socket listener, Action<Socket> accepted, Func<SocketException, TimeSpan> failed)
    {
        _listener = listener;
        _accepted = accepted;
        _failed = failed;
        _thread = new(Run) { IsBackground = true, Name = name };
    }

    /// <summary>Begins to accept connections.</summary>
    public void Start() => _thread.Start();

    /// <summary>
    /// Completes when there is something to read, or the connection has ended. The continuation may run on the acceptor's
    /// thread, so it must be short.
    /// </summary>
    public async Task WhenReadableAsync(Socket socket, CancellationToken cancellation)
    {
        if (socket.Available > 0)
        {
            return;
        }

        TaskCompletionSource readable = new();
        lock (_gate)
        {
            _waiting.Add((socket, readable));
        }

        try
        {
            _wakeSocket.Send([1]);
            await readable.Task.WaitAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            lock (_gate)
            {
                _waiting.RemoveAll(waiter => waiter.Readable == readable);
            }
        }
    }

    /// <summary>Stops and joins the thread. Pending waits never complete.</summary>
    public void Dispose()
    {
        _closing.Set();
        TcpSockets.Close(_listener);
        _thread.Join();
        _wakeSocket.Dispose();
        _closing.Dispose();
    }

    private void Run()
    {
        List<Socket> ready = [];
        while (!_closing.IsSet)
        {
            Collect(ready);
            try
            {
                Socket.Select(ready, null, null, _selectTimeout);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                // A connection was closed in the meantime.
                CompleteClosed();
                continue;
            }

            foreach (Socket socket in ready)
            {
                if (socket == _listener)
                {
                    Accept();
                }
                else if (socket == _wakeSocket)
                {
                    _wakeSocket.Receive(new byte[1]);
                }
                else
                {
                    Complete(socket);
                }
            }
        }
    }

    private static Socket NewWakeSocket()
    {
        IPAddress loopback = Socket.OSSupportsIPv4 ? IPAddress.Loopback : IPAddress.IPv6Loopback;
        Socket socket = new(loopback.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        socket.Bind(new IPEndPoint(loopback, 0));
        socket.Connect(socket.LocalEndPoint!);
        return socket;
    }

    private void Collect(List<Socket> sockets)
    {
        sockets.Clear();
        sockets.Add(_listener);
        sockets.Add(_wakeSocket);
        lock (_gate)
        {
            foreach ((Socket socket, _) in _waiting)
            {
                sockets.Add(socket);
            }
        }
    }

    private void CompleteClosed()
    {
        lock (_gate)
        {
            foreach ((Socket socket, TaskCompletionSource readable) in _waiting)
            {
                if (IsClosed(socket))
                {
                    // The owner detects the closed socket on its next read, and stops waiting.
                    ThreadPool.UnsafeQueueUserWorkItem(static waiter => waiter.TrySetResult(), readable, preferLocal: false);
                }
            }
        }
    }

    private static bool IsClosed(Socket socket)
    {
        try
        {
            socket.Poll(0, SelectMode.SelectError);
            return false;
        }
        catch (ObjectDisposedException)
        {
            return true;
        }
    }

    private void Accept()
    {
        Socket? socket = null;
        try
        {
            socket = _listener.Accept();
            _accepted(socket);
        }
        catch (SocketException e) when (!_closing.IsSet)
        {
            _closing.Wait(_failed(e));
        }
        catch (Exception)
        {
            // The acceptor is closing, or a logger has thrown. Neither may crash the process.
            socket?.Dispose();
        }
    }

    private void Complete(Socket socket)
    {
        TaskCompletionSource? readable;
        lock (_gate)
        {
            int at = _waiting.FindIndex(waiter => waiter.Socket == socket);
            readable = at < 0 ? null : _waiting[at].Readable;
        }

        readable?.TrySetResult();
    }
}
