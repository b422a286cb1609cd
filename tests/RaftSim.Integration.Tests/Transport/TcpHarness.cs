using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using RaftSim.Conformance;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>
/// Servers that are connected by TCP, on ports that the system selects. Unless the options say otherwise
/// (<paramref name="isAtHome"/>), they use an address that no other test uses.
/// </summary>
internal sealed class TcpHarness(TcpTransportOptions? options = null, ILogger? logger = null, bool isAtHome = true)
    : RealTimeTransportHarness
{
    private static int _worlds;

    // This socket is bound but does not listen, so connections to it are refused, and no other process can get the port.
    private readonly Socket _nowhere = BoundSocket();
    private readonly IPAddress _home = NextHome();

    public static TcpTransportOptions Quick { get; } = new()
    {
        Listen = new(IPAddress.Loopback, 0),
        SystemTime = Hosting.RunningTime.Clock,
        BackoffMin = TimeSpan.FromMilliseconds(5),
        BackoffMax = TimeSpan.FromMilliseconds(50),
    };

    public override ServerAddress Nowhere => new(_nowhere.LocalEndPoint!.ToString()!);

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _nowhere.Dispose();
    }

    protected override Task<ITransport> OpenTransportAsync(TransportEndpoint endpoint)
    {
        TcpTransportOptions chosen = options ?? Quick;
        if (!endpoint.Address.IsNone)
        {
            chosen = chosen with { Listen = IPEndPoint.Parse(endpoint.Address.Value) };
        }
        else if (isAtHome && chosen.Listen.Address.Equals(IPAddress.Loopback))
        {
            chosen = chosen with { Listen = new(_home, 0) };
        }

        TcpTransport transport = new(chosen, endpoint.Accept, logger: logger);
        transport.Start();
        endpoint.Address = transport.Address;
        return Task.FromResult<ITransport>(transport);
    }

    protected override async Task CloseTransportAsync(ITransport transport) =>
        await ((TcpTransport)transport).DisposeAsync();

    // A server that restarts needs its old port, which the system may have given to another process meanwhile. On
    // systems where all of 127.0.0.0/8 is local, each test therefore has its own address.
    private static IPAddress NextHome()
    {
        int world = Interlocked.Increment(ref _worlds);
        return OperatingSystem.IsLinux()
            ? new([127, (byte)(1 + (Environment.ProcessId % 250)), (byte)(world / 250 % 250), (byte)(1 + (world % 250))])
            : IPAddress.Loopback;
    }

    private static Socket BoundSocket()
    {
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return socket;
    }
}

public sealed class TcpConformanceTests : TransportConformance
{
    protected override TransportHarness Create() => new TcpHarness();
}

/// <summary>Runs the same tests with the thread pool reading every connection.</summary>
public sealed class TcpWithoutThreadsConformanceTests : TransportConformance
{
    protected override TransportHarness Create() => new TcpHarness(TcpHarness.Quick with { ReaderThreadsMax = 0 });
}
