using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace RaftSim.Race;

/// <summary>
/// Closed-loop HTTP clients with one connection each. A single thread drives all of them with blocking sockets and parses only
/// what it needs, so its overhead is small compared with the server's.
/// </summary>
internal sealed class HttpClients : IDisposable
{
    private readonly Socket[] _sockets;
    private readonly byte[] _response = new byte[64 << 10];

    /// <summary>Connects the clients.</summary>
    public HttpClients(IPEndPoint server, int clients)
    {
        _sockets = new Socket[clients];
        for (int i = 0; i < clients; i++)
        {
            _sockets[i] = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            _sockets[i].Connect(server);
        }
    }

    /// <summary>
    /// Sends <paramref name="total"/> GET requests in total. Throws on any status other than 200 or 429, which the health
    /// endpoint can return on a busy machine.
    /// </summary>
    public void Get(string path, int total)
    {
        byte[] request = Encoding.ASCII.GetBytes($"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n");
        for (int i = 0; i < total + _sockets.Length; i++)
        {
            Socket socket = _sockets[i % _sockets.Length];
            if (i >= _sockets.Length && Receive(socket) is not (200 or 429) and int status)
            {
                throw new InvalidOperationException($"{path} returned status {status}");
            }

            if (i < total)
            {
                socket.Send(request);
            }
        }
    }

    /// <summary>Sends one GET request and returns the status code.</summary>
    public int StatusOf(string path)
    {
        _sockets[0].Send(Encoding.ASCII.GetBytes($"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n"));
        return Receive(_sockets[0]);
    }

    public void Dispose()
    {
        foreach (Socket socket in _sockets)
        {
            socket.Dispose();
        }
    }

    // Reads one complete response and returns its status code.
    private int Receive(Socket socket)
    {
        int received = 0;
        int length = int.MaxValue;
        while (received < length)
        {
            int count = socket.Receive(_response.AsSpan(received));
            received += count > 0 ? count : throw new InvalidOperationException("the server closed a connection");
            int head = length == int.MaxValue ? _response.AsSpan(0, received).IndexOf("\r\n\r\n"u8) : -1;
            if (head >= 0)
            {
                length = head + 4 + BodyLength(_response.AsSpan(0, head));
            }
        }

        return Number(_response.AsSpan("HTTP/1.1 ".Length, 3));
    }

    private static int BodyLength(ReadOnlySpan<byte> head)
    {
        ReadOnlySpan<byte> name = "\r\nContent-Length: "u8;
        ReadOnlySpan<byte> value = head[(head.IndexOf(name) + name.Length)..];
        int end = value.IndexOf((byte)'\r');
        return Number(end < 0 ? value : value[..end]);
    }

    private static int Number(ReadOnlySpan<byte> digits) => int.Parse(digits, CultureInfo.InvariantCulture);
}
