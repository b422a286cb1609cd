using FsCheck;
using FsCheck.Xunit;
using RaftSim;
using RaftSim.Server;
using RaftSim.Testing;

public sealed class ChannelTransportTests : TransportConformance
{
    protected override ITransport Open(ServerAddress address, Action<Envelope> received) =>
        new ChannelTransport(address, received);

    [Property(MaxTest = 2)]
    public Property A_cluster_on_it_survives_faults() => new FaultTest { Target = FaultTarget.Builtin(Open) }.ToProperty();
}
