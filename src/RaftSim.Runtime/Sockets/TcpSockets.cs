using System.Net;
using System.Net.Sockets;

namespace RaftSim.Runtime;

/// <summary>Sockets for the connections between servers.</summary>
internal static class TcpSockets
{
    // Windows, mstcpip.h: SIO_TCP_INITIAL_RTO.
    private const int TcpInitialRto = unchecked((int)0x9800_0011);

    // An idle connection is broken after this many lost keepalives, a second apart.
    private const int KeepAlives = 3;
    private const int KeepAliveIdleSecondsMax = 5;

    /// <summary>
    /// Configures a connection: disables Nagle's algorithm (TCP_NODELAY), and lets TCP's keepalives detect a dead peer within
    /// about <paramref name="writeTimeout"/> while idle.
    /// </summary>
    /// <remarks>
    /// While data is sent, the transport's own keepalives detect it. TCP_USER_TIMEOUT would also end a connection to a proxy
    /// whose buffers drain slowly.
    /// </remarks>
    public static void Configure(Socket socket, TimeSpan writeTimeout)
    {
        int idleSeconds = (int)Math.Clamp(writeTimeout.TotalSeconds - KeepAlives, 1, KeepAliveIdleSecondsMax);
        socket.NoDelay = true;
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        TrySet(() => socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, idleSeconds));
        TrySet(() => socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 1));
        TrySet(() => socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, KeepAlives));
    }

    /// <summary>
    /// Makes a refused connect fail immediately, which reveals a dead leader; Windows would otherwise retry for 2 s. A lost SYN
    /// is then not retransmitted either, but every caller retries.
    /// </summary>
    public static void DisableSynRetries(Socket socket)
    {
        if (OperatingSystem.IsWindowsVersionAtLeast(10, 0, 16299))
        {
            // TCP_INITIAL_RTO_PARAMETERS: the usual round trip time, and TCP_INITIAL_RTO_NO_SYN_RETRANSMISSIONS.
            TrySet(() => socket.IOControl(TcpInitialRto, [0xff, 0xff, 0xfe, 0], null));
        }
    }

    /// <summary>
    /// Creates a listening socket. Throws <see cref="TransportStartException"/> when the address is not available.
    /// </summary>
    public static Socket Listen(IPEndPoint endpoint)
    {
        Socket socket = new(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (endpoint.Address.Equals(IPAddress.IPv6Any))
            {
                // "All addresses" includes those of IPv4.
                socket.DualMode = true;
            }

            socket.Bind(endpoint);
            socket.Listen(512);
            return socket;
        }
        catch (SocketException fault)
        {
            socket.Dispose();
            string reason = fault.SocketErrorCode switch
            {
                SocketError.AddressAlreadyInUse => "the port is in use",
                SocketError.AddressNotAvailable => "this machine does not have that address",
                SocketError.AccessDenied => "not permitted",
                _ => fault.Message,
            };
            throw new TransportStartException(new(endpoint.ToString()), reason, fault);
        }
    }

    /// <summary>Returns the remote address, for logging.</summary>
    public static string RemoteOf(Socket socket)
    {
        try
        {
            return socket.RemoteEndPoint?.ToString() ?? "";
        }
        catch (SocketException)
        {
            return "a connection that closed immediately";
        }
    }

    /// <summary>Closes a socket immediately, and wakes a thread that reads from it.</summary>
    public static void Close(Socket socket)
    {
        try
        {
            socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception fault) when (fault is SocketException or ObjectDisposedException)
        {
            // The socket was no longer connected.
        }

        socket.Dispose();
    }

    // These settings only speed up failure detection. Some systems lack them, such as Windows Server 2016.
    private static void TrySet(Action set)
    {
        try
        {
            set();
        }
        catch (SocketException)
        {
            // The OS defaults apply.
        }
    }
}
