using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Transport;

public sealed class LoopbackTransportTests : StreamTransportConformance
{
    private readonly LoopbackHub _hub = new() { QueueMessagesMax = 600 };

    [Fact]
    public async Task Address_in_use_is_refused_by_name()
    {
        await using LoopbackTransport first = _hub.Connect(new("s1"), _ => { });
        TransportStartException fault =
            Assert.Throws<TransportStartException>(() => _hub.Connect(new("s1"), _ => { }));
        Assert.Equal("cannot listen at s1: another server is using it", fault.Message);
    }

    protected override ITransport Open(ServerAddress address, Action<Envelope> received) => _hub.Connect(address, received);
}

/// <summary>Runs the same tests with every message encoded and decoded.</summary>
public sealed class EncodingLoopbackTransportTests : StreamTransportConformance
{
    protected override ITransport Open(ServerAddress address, Action<Envelope> received) =>
        TestTransports.Loopback(address, received);
}
