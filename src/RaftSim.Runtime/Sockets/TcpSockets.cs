using System.Net;
using System.Net.Sockets;

namespace RaftSim.Runtime;

/// <summary>Sockets for the connections between servers.</summary>
internal static class TcpSockets
{
    // Linux, include/uapi/linux/tcp.h: how long sent data may stay unacknowledged. .NET has no name for it.
    private const int TcpUserTimeout = 18;

    // Windows, mstcpip.h: SIO_TCP_INITIAL_RTO.
    private const int TcpInitialRto = unchecked((int)0x9800_0011);

    // An idle connection is broken after this many lost keepalives, a second apart.
    private const int KeepAlives = 3;
    private const int KeepAliveIdleSecondsMax = 5;

    /// <summary>
    /// Configures a connection: disables Nagle's algorithm (TCP_NODELAY), and detects a dead peer by keepalives while idle and
    /// by <paramref name="writeTimeout"/> while sending. Without that timeout TCP retransmits for 15 minutes, and after a
    /// one-minute partition its next retransmission may be a minute away.
    /// </summary>
    /// <remarks>
    /// Linux ends an idle connection when it has been silent for TCP_USER_TIMEOUT and one keepalive is unanswered,
    /// however many were requested. So the keepalives begin early enough for three of them to fit into that time.
    /// </remarks>
    public static void Configure(Socket socket, TimeSpan writeTimeout)
    {
        int idleSeconds = (int)Math.Clamp(writeTimeout.TotalSeconds - KeepAlives, 1, KeepAliveIdleSecondsMax);
        socket.NoDelay = true;
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        TrySet(() => socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, idleSeconds));
        TrySet(() => socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 1));
        TrySet(() => socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, KeepAlives));
        if (OperatingSystem.IsLinux())
        {
            int milliseconds = Math.Max((int)writeTimeout.TotalMilliseconds, (idleSeconds + KeepAlives) * 1_000);
            TrySet(() => socket.SetRawSocketOption(
                (int)SocketOptionLevel.Tcp, TcpUserTimeout, BitConverter.GetBytes(milliseconds)));
        }
    }

    /// <summary>
    /// Leaves the detection of a dead peer to the transport's keepalives. TCP_USER_TIMEOUT would also end a connection to a proxy
    /// whose buffers drain slowly.
    /// </summary>
    public static void DisableUserTimeout(Socket socket)
    {
        if (OperatingSystem.IsLinux())
        {
            TrySet(() => socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, TcpUserTimeout, BitConverter.GetBytes(0)));
        }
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
