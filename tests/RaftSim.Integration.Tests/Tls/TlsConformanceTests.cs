using RaftSim.Integration.Tests.Transport;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Tls;

/// <summary>Runs the tests of all transports and streams over TLS.</summary>
public sealed class TlsConformanceTests : StreamTransportConformance, IDisposable
{
    private readonly TestAuthority _authority = new();

    public void Dispose() => _authority.Dispose();

    protected override ITransport Open(ServerAddress address, Action<Envelope> received) =>
        TcpHarness.Open(TcpHarness.Defaults with { Certificates = _authority.Open() }, address, received);
}

/// <summary>Runs the tests of all transports with the event loops reading every connection.</summary>
public sealed class TlsWithoutThreadsConformanceTests : TransportConformance, IDisposable
{
    private readonly TestAuthority _authority = new();

    public void Dispose() => _authority.Dispose();

    protected override ITransport Open(ServerAddress address, Action<Envelope> received) =>
        TcpHarness.Open(TcpHarness.Defaults with { Certificates = _authority.Open(), ReaderThreadsMax = 0 }, address, received);
}
