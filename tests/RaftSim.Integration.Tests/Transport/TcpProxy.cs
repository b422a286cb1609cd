using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using RaftSim.Integration.Tests.Hosting;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Forwards connections to a server. It can record, corrupt, slow down and silence them.</summary>
internal sealed class TcpProxy : IDisposable
{
    private static readonly TimeSpan _pace = TimeSpan.FromMilliseconds(100);

    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly ConcurrentBag<Socket> _sockets = [];
    private volatile IPEndPoint _server;
    private int _connections;
    private volatile int _silencedThrough;

    public TcpProxy(ServerAddress server)
    {
        _server = IPEndPoint.Parse(server.Value);
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen();
        _ = AcceptAsync();
    }

    public ServerAddress Address => new(_listener.LocalEndPoint!.ToString()!);

    /// <summary>The number of connections that have reached the server.</summary>
    public int Connections => Volatile.Read(ref _connections);

    /// <summary>The position in the first connection at which a bit is flipped.</summary>
    public int CorruptByte { get; init; } = -1;

    /// <summary>The rate towards the server; <see langword="null"/> for no limit.</summary>
    public int? BytesPerSecond { get; init; }

    /// <summary>Closes a connection when one direction has been idle for this long.</summary>
    public TimeSpan IdleTimeout { get; init; } = Timeout.InfiniteTimeSpan;

    /// <summary>What the first connection has sent to the server.</summary>
    public ConcurrentQueue<byte[]> Recorded { get; } = [];

    /// <summary>Keeps the existing connections open, and discards their bytes, as if the server's machine had vanished.</summary>
    public void Silence() => _silencedThrough = Connections;

    /// <summary>Forwards new connections to another server, as after a change in DNS.</summary>
    public void LeadTo(ServerAddress server) => _server = IPEndPoint.Parse(server.Value);

    public void Dispose()
    {
        _listener.Dispose();
        Array.ForEach([.. _sockets], static socket => socket.Dispose());
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                _ = ForwardAsync(await _listener.AcceptAsync());
            }
        }
        catch (Exception fault) when (fault is SocketException or ObjectDisposedException)
        {
            // The test is over.
        }
    }

    private async Task ForwardAsync(Socket client)
    {
        using Socket from = client;
        using Socket to = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        _sockets.Add(from);
        _sockets.Add(to);
        from.NoDelay = true;
        await to.ConnectAsync(_server);
        int number = Interlocked.Increment(ref _connections);
        Task[] directions = [PassAsync(from, to, number, isRequest: true), PassAsync(to, from, number, isRequest: false)];
        await Task.WhenAny(directions);
        await (number <= _silencedThrough ? Task.WhenAll(directions) : Task.CompletedTask);
    }

    private async Task PassAsync(Socket from, Socket to, int number, bool isRequest)
    {
        int? rate = isRequest ? BytesPerSecond : null;
        byte[] buffer = new byte[(int)(rate * _pace.TotalSeconds ?? 4_096)];
        using PeriodicTimer pace = new(_pace, RunningTime.Clock);
        for (int passed = 0; rate is null || await pace.WaitForNextTickAsync();)
        {
            using CancellationTokenSource idle = new(IdleTimeout, RunningTime.Clock);
            int count = await from.ReceiveAsync(buffer, idle.Token);
            if (count == 0)
            {
                return;
            }

            if (isRequest && number == 1)
            {
                Recorded.Enqueue(buffer[..count]);
                if (CorruptByte >= passed && CorruptByte < passed + count)
                {
                    buffer[CorruptByte - passed] ^= 1;
                }
            }

            passed += count;
            await to.SendAsync(buffer.AsMemory(0, number <= _silencedThrough ? 0 : count));
        }
    }
}
