using System.Net;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>
/// Opens the transport of one server. It is called again with the same address when the server restarts or is replaced,
/// after the earlier transport has been disposed.
/// </summary>
/// <param name="address">Where the transport listens: IP:PORT on the loopback interface, where no other server runs.</param>
/// <param name="received">The callback for arriving messages.</param>
public delegate ITransport TransportFactory(ServerAddress address, Action<Envelope> received);

/// <summary>RaftSim's own transports, each as a <see cref="TransportFactory"/>.</summary>
public static class TestTransports
{
    private static readonly LoopbackHub _hub = new() { EncodesMessages = true };

    /// <summary>Opens a transport within this process, which encodes and decodes every message.</summary>
    public static ITransport Loopback(ServerAddress address, Action<Envelope> received) => _hub.Connect(address, received);

    /// <summary>Opens the TCP transport.</summary>
    public static ITransport Tcp(ServerAddress address, Action<Envelope> received)
    {
        TcpTransport transport = new(WithShortBackoff(new() { Listen = IPEndPoint.Parse(address.Value) }), received);
        transport.Start();
        return transport;
    }

    /// <summary>Starts a web server with the WebSocket transport, which authenticates by a shared secret.</summary>
    public static ITransport WebSockets(ServerAddress address, Action<Envelope> received) =>
        new HostedWebSocketTransport(address, received);

    /// <summary>Scales the backoff of reconnections to the short timeouts of a fault test.</summary>
    internal static TcpTransportOptions WithShortBackoff(TcpTransportOptions options) =>
        options with { BackoffMin = TimeSpan.FromMilliseconds(10), BackoffMax = TimeSpan.FromMilliseconds(100) };

    /// <summary>Disposes a transport, as a server does.</summary>
    internal static async ValueTask DisposeAsync(ITransport transport)
    {
        if (transport is IAsyncDisposable asynchronous)
        {
            await asynchronous.DisposeAsync();
        }
        else
        {
            (transport as IDisposable)?.Dispose();
        }
    }
}
