using System.Net;
using Microsoft.Extensions.Logging;
using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>
/// Servers that are connected by TCP, on ports that the system selects. Unless the options say otherwise
/// (<paramref name="isolated"/>), they use an address that no other test uses.
/// </summary>
internal sealed class TcpHarness(TcpTransportOptions? options = null, ILogger? logger = null, bool isolated = true)
    : TransportHarness(endpoint => Open(endpoint, options ?? Defaults, logger, isolated))
{
    public static TcpTransportOptions Defaults { get; } = new()
    {
        Listen = new(IPAddress.Loopback, 0),
        SystemTime = Hosting.RunningTime.Clock,
        BackoffMin = TimeSpan.FromMilliseconds(5),
        BackoffMax = TimeSpan.FromMilliseconds(50),
    };

    /// <summary>Starts a transport at an address.</summary>
    public static TcpTransport Open(TcpTransportOptions options, ServerAddress address, Action<Envelope> received) =>
        Start(new(options with { Listen = IPEndPoint.Parse(address.Value) }, received));

    private static TcpTransport Open(TransportEndpoint endpoint, TcpTransportOptions options, ILogger? logger, bool isolated)
    {
        if (!endpoint.Address.IsNone)
        {
            options = options with { Listen = IPEndPoint.Parse(endpoint.Address.Value) };
        }
        else if (isolated && options.Listen.Address.Equals(IPAddress.Loopback))
        {
            options = options with { Listen = new(LoopbackAddresses.NextHost(), 0) };
        }

        TcpTransport transport = Start(new(options, endpoint.Accept, logger: logger));
        endpoint.Address = transport.Address;
        return transport;
    }

    private static TcpTransport Start(TcpTransport transport)
    {
        transport.Start();
        return transport;
    }
}

[Vetted]
public sealed class TcpConformanceTests : StreamTransportConformance
{
    protected override ITransport Open(ServerAddress address, Action<Envelope> received) =>
        TcpHarness.Open(TcpHarness.Defaults, address, received);
}

/// <summary>Runs the same tests with the event loops reading every connection.</summary>
public sealed class TcpWithoutThreadsConformanceTests : TransportConformance
{
    protected override ITransport Open(ServerAddress address, Action<Envelope> received) =>
        TcpHarness.Open(TcpHarness.Defaults with { ReaderThreadsMax = 0 }, address, received);
}
