using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Transport;

[Vetted]
public sealed class WebSocketConformanceTests : StreamTransportConformance, IClassFixture<WebSocketWarmUp>
{
    protected override ITransport Open(ServerAddress address, Action<Envelope> received) =>
        new HostedWebSocketTransport(address, received, Hosting.RunningTime.Clock);
}
