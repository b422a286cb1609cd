using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace RaftSim.Race;

/// <summary>
/// Callers of an HTTP server that each keep one connection and send the next request when they have the reply. One
/// thread serves all of them with blocking sockets and reads only what it needs, so it costs little beside the server.
/// </summary>
internal sealed class HttpCallers : IDisposable
{
    private readonly Socket[] _sockets;
    private readonly byte[] _reply = new byte[64 << 10];

    /// <summary>Connects the callers.</summary>
    public HttpCallers(IPEndPoint server, int callers)
    {
        _sockets = new Socket[callers];
        for (int i = 0; i < callers; i++)
        {
            _sockets[i] = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            _sockets[i].Connect(server);
        }
    }

    /// <summary>
    /// Reads a path <paramref name="times"/> times altogether. Throws if a reply has another status than 200, or 429,
    /// which a cluster on a busy machine has for its health.
    /// </summary>
    public void Get(string path, int times)
    {
        byte[] request = Encoding.ASCII.GetBytes($"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n");
        for (int i = 0; i < times + _sockets.Length; i++)
        {
            Socket socket = _sockets[i % _sockets.Length];
            if (i >= _sockets.Length && Receive(socket) is not (200 or 429) and int status)
            {
                throw new InvalidOperationException($"{path} was answered with status {status}");
            }

            if (i < times)
            {
                socket.Send(request);
            }
        }
    }

    /// <summary>Reads a path once and returns the status.</summary>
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

    // Reads one reply to its end and returns its status.
    private int Receive(Socket socket)
    {
        int received = 0;
        int length = int.MaxValue;
        while (received < length)
        {
            int count = socket.Receive(_reply.AsSpan(received));
            received += count > 0 ? count : throw new InvalidOperationException("the server closed a connection");
            int head = length == int.MaxValue ? _reply.AsSpan(0, received).IndexOf("\r\n\r\n"u8) : -1;
            length = head < 0 ? length : head + 4 + BodyLength(_reply.AsSpan(0, head));
        }

        return Number(_reply.AsSpan("HTTP/1.1 ".Length, 3));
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
