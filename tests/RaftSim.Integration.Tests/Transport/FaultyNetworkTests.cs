using RaftSim.Runtime;
using RaftSim.Server;
using RaftSim.Testing;

namespace RaftSim.Integration.Tests.Transport;

/// <summary>Tests the faults of the decorator, and that it conforms while there are none.</summary>
public sealed class FaultyNetworkTests : StreamTransportConformance
{
    private readonly FaultyNetwork _network = new(seed: 1);

    [Fact]
    public async Task Partitions_add_up_and_apply_to_later_servers()
    {
        TransportEndpoint a = await Harness.StartAsync();
        TransportEndpoint b = await Harness.StartAsync();
        _network.Partition(a.Address);
        _network.Partition(b.Address);
        TransportEndpoint c = await Harness.StartAsync();

        Assert.True(a.Send(c, Lane.Control, Ping(1)) && b.Send(c, Lane.Control, Ping(2)));
        _network.Heal();
        a.Send(c, Lane.Control, Ping(3));

        Assert.Equal(3UL, Assert.Single(await RoundsUntilAsync(c, 3)));
    }

    [Fact]
    public async Task A_block_stops_one_direction_and_stalls_its_streams()
    {
        TransportEndpoint a = await Harness.StartAsync();
        TransportEndpoint b = await Harness.StartAsync();
        TaskCompletionSource<Stream> accepted = new();
        ((IStreamTransport)b.Transport!).TakeStreams(accepted.SetResult);
        await using Stream near = await ((IStreamTransport)a.Transport!).OpenStreamAsync(b.Address);
        await using Stream far = await accepted.Task.DefaultTimeout();
        _network.Link(a.Address, b.Address).Block();

        await near.WriteAsync(new byte[] { 1 });
        Task stalled = far.ReadExactlyAsync(new byte[1]).AsTask();
        await far.WriteAsync(new byte[] { 2 });
        await near.ReadExactlyAsync(new byte[1]);

        Assert.False(stalled.IsCompleted);
        _network.Heal();
        await stalled.DefaultTimeout();
    }

    [Fact]
    public async Task Loss_drops_its_share_and_latency_keeps_the_order()
    {
        TransportEndpoint a = await Harness.StartAsync();
        TransportEndpoint b = await Harness.StartAsync();
        FaultyLink link = _network.Link(a.Address, b.Address);
        link.LossPercent = 30;
        link.Latency = TimeSpan.FromMilliseconds(50);

        AssertEach(Enumerable.Range(0, 1_000), round => Assert.True(a.Send(b, Lane.Control, Ping((ulong)round))));
        link.Heal();
        a.Send(b, Lane.Control, Ping(1_000));

        ulong[] rounds = await RoundsUntilAsync(b, 1_000);
        Assert.InRange(rounds.Length, 650, 750);
        Assert.Equal(rounds.Order(), rounds);
    }

    protected override ITransport Open(ServerAddress address, Action<Envelope> received) =>
        _network.Wrap(address, TestTransports.Loopback(address, received));

    private static async Task<ulong[]> RoundsUntilAsync(TransportEndpoint receiver, ulong last)
    {
        await Wait.UntilAsync(() => Rounds(receiver).Contains(last));
        return Rounds(receiver);
    }
}
