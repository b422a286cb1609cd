using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace RaftSim.Integration.Tests.Client;

/// <summary>An HTTP proxy that forwards and tunnels. For every host, it connects to the requested port on loopback.</summary>
internal sealed class ForwardProxy : IAsyncDisposable
{
    /// <summary>A host that only this proxy reaches.</summary>
    public const string Host = "server.example.test";

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentQueue<string> _requests = new();
    private readonly string? _credentials;
    private readonly Task _accepting;

    /// <summary>Starts a proxy, which may require USER:PASSWORD.</summary>
    public ForwardProxy(string? credentials = null)
    {
        _credentials = credentials is null ? null : Convert.ToBase64String(Encoding.UTF8.GetBytes(credentials));
        _listener.Start();
        _accepting = AcceptAsync(_stopping.Token);
    }

    /// <summary>Its host and port.</summary>
    public string Address => $"{_listener.LocalEndpoint}";

    /// <summary>The first request of each authorized connection, as "METHOD TARGET".</summary>
    public string[] Requests => [.. _requests];

    /// <summary>Returns the URL of a server on loopback with <see cref="Host"/> as its host.</summary>
    public static string Behind(string url) => url.Replace("127.0.0.1", Host, StringComparison.Ordinal);

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _accepting;
        _listener.Dispose();
        _stopping.Dispose();
    }

    // Reads single bytes, so that the body stays in the stream.
    private static async Task<string> ReadHeadAsync(Stream stream, CancellationToken cancellation)
    {
        byte[] next = new byte[1];
        string head = "";
        while (!head.EndsWith("\r\n\r\n", StringComparison.Ordinal))
        {
            await stream.ReadExactlyAsync(next, cancellation);
            head += (char)next[0];
        }

        return head;
    }

    private async Task AcceptAsync(CancellationToken cancellation)
    {
        List<Task> connections = [];
        try
        {
            while (true)
            {
                connections.Add(ServeAsync(await _listener.AcceptSocketAsync(cancellation), cancellation));
            }
        }
        catch (OperationCanceledException)
        {
            // A connection ends with an exception if either side resets it.
            await Task.WhenAll(connections).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task ServeAsync(Socket socket, CancellationToken cancellation)
    {
        await using NetworkStream client = new(socket, ownsSocket: true);
        string head = await ReadHeadAsync(client, cancellation);
        while (_credentials is not null
            && !head.Contains($"\r\nProxy-Authorization: Basic {_credentials}\r\n", StringComparison.Ordinal))
        {
            string length = head.Split("\r\nContent-Length: ") is [_, string rest] ? rest.Split('\r')[0] : "0";
            await client.ReadExactlyAsync(new byte[int.Parse(length, CultureInfo.InvariantCulture)], cancellation);
            const string Challenge = "HTTP/1.1 407 Proxy Authentication Required\r\nProxy-Authenticate: Basic\r\n";
            await client.WriteAsync(Encoding.ASCII.GetBytes(Challenge + "Content-Length: 0\r\n\r\n"), cancellation);
            head = await ReadHeadAsync(client, cancellation);
        }

        string[] words = head.Split(' ');
        _requests.Enqueue($"{words[0]} {words[1]}");
        bool isTunnel = words[0] is "CONNECT";
        using TcpClient connection = new(AddressFamily.InterNetwork);
        await connection.ConnectAsync(IPAddress.Loopback, new Uri(isTunnel ? $"http://{words[1]}" : words[1]).Port, cancellation);
        NetworkStream server = connection.GetStream();
        if (isTunnel)
        {
            await client.WriteAsync("HTTP/1.1 200 OK\r\n\r\n"u8.ToArray(), cancellation);
        }
        else
        {
            await server.WriteAsync(Encoding.ASCII.GetBytes(head), cancellation);
        }

        await Task.WhenAny(client.CopyToAsync(server, cancellation), server.CopyToAsync(client, cancellation));
    }
}
