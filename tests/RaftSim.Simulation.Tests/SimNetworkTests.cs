using RaftSim.Server;

namespace RaftSim.Simulation.Tests;

public sealed class SimNetworkTests
{
    private readonly Timeline _timeline = new();
    private readonly FaultCounts _counts = new();

    [Fact]
    public void A_fault_free_network_delivers_everything_in_order()
    {
        SimNetwork network = New(seed: 1);
        SendMany(network, 200);
        Assert.Equal(Enumerable.Range(0, 200), Receive(network));
        Assert.True(_timeline.Now > 0);
    }

    [Fact]
    public void Message_delivery_depends_only_on_the_seed()
    {
        List<int> Run(ulong seed)
        {
            SimNetwork network = New(seed);
            network.Options = new LinkOptions { DropPerMille = 300, ReorderPerMille = 300, DuplicatePerMille = 100 };
            SendMany(network, 300);
            return Receive(network);
        }

        Assert.Equal(Run(3), Run(3));
        Assert.NotEqual(Run(3), Run(4));
    }

    [Fact]
    public void Messages_are_lost_repeated_and_reordered_as_asked()
    {
        SimNetwork network = New(seed: 5);
        network.Options = new LinkOptions { DropPerMille = 200 };
        SendMany(network, 1_000);
        List<int> some = Receive(network);
        Assert.Equal(1_000 - _counts[FaultKind.Drop], some.Count);
        Assert.InRange(_counts[FaultKind.Drop], 150, 250);

        network.Options = new LinkOptions { DuplicatePerMille = 200 };
        SendMany(network, 1_000);
        int arrived = Receive(network).Count;
        Assert.Equal(1_000 + _counts[FaultKind.Duplicate], arrived);
        Assert.InRange(_counts[FaultKind.Duplicate], 150, 250);

        network.Options = new LinkOptions { ReorderPerMille = 500 };
        SendMany(network, 1_000);
        List<int> mixed = Receive(network);
        Assert.NotEqual(Enumerable.Range(0, 1_000), mixed);
        Assert.Equal(Enumerable.Range(0, 1_000), mixed.Order());
        Assert.True(_counts[FaultKind.Reorder] > 0);
    }

    [Fact]
    public void Losing_a_message_leaves_the_others_as_they_were()
    {
        List<(int, long)> Arrivals(int dropPerMille)
        {
            SimNetwork network = New(seed: 6);
            network.Options = new LinkOptions { DropPerMille = dropPerMille, ReorderPerMille = 1_000 };
            long start = _timeline.Now;
            SendMany(network, 500);
            return ReceiveTimes(network, start);
        }

        List<(int Number, long Time)> all = Arrivals(0);
        List<(int Number, long Time)> some = Arrivals(300);
        Assert.True(some.Count < all.Count);
        Assert.Subset(all.ToHashSet(), some.ToHashSet());
    }

    [Fact]
    public void A_partition_drops_the_messages_that_cross_it()
    {
        SimNetwork network = New(seed: 7);
        SendMany(network, 10);
        network.Partition(0);
        Assert.Empty(Receive(network));
        SendMany(network, 10);
        Assert.Empty(Receive(network));
        SendMany(network, 10, from: 1, to: 2);
        Assert.Equal(10, Receive(network).Count);
        network.Heal();
        SendMany(network, 10);
        Assert.Equal(10, Receive(network).Count);
    }

    [Fact]
    public void A_block_affects_one_direction()
    {
        SimNetwork network = New(seed: 8);
        network.Block(0, 1);
        SendMany(network, 10);
        Assert.Empty(Receive(network));
        SendMany(network, 10, from: 1, to: 0);
        Assert.Equal(10, Receive(network).Count);
        network.Unblock(0, 1);
        SendMany(network, 10);
        Assert.Equal(10, Receive(network).Count);
    }

    [Fact]
    public void Cuts_of_a_link_are_counted()
    {
        SimNetwork network = New(seed: 10);
        network.Cut(0, 1, 2);
        Assert.True(network.IsPartitioned(0) && network.IsPartitioned(1) && !network.IsPartitioned(2));
        network.Cut(0, 1, -1);
        SendMany(network, 10);
        Assert.Empty(Receive(network));
        network.Cut(0, 1, -1);
        SendMany(network, 10);
        Assert.Equal(10, Receive(network).Count);
        network.Cut(0, 1, 1);
        network.Heal();
        SendMany(network, 10);
        Assert.Equal(10, Receive(network).Count);
    }

    // If healing ends a cut that later also ends on schedule, the second end does not cancel a newer cut.
    [Fact]
    public void Ending_a_cut_twice_does_not_affect_the_next_one()
    {
        SimNetwork network = New(seed: 10);
        network.Cut(0, 1, 1);
        network.Heal();
        network.Cut(0, 1, -1);
        network.Cut(0, 1, 1);
        SendMany(network, 10);
        Assert.Empty(Receive(network));
    }

    [Fact]
    public void A_broken_connection_loses_the_messages_in_flight()
    {
        SimNetwork network = New(seed: 11);
        SendMany(network, 10);
        SendMany(network, 10, from: 1, to: 0);
        SendMany(network, 10, from: 1, to: 2);
        network.Reset(1, 0);
        Assert.Equal(10, Receive(network).Count);
        SendMany(network, 10);
        Assert.Equal(10, Receive(network).Count);
    }

    [Fact]
    public void Low_bandwidth_delays_messages_and_bounds_the_queue()
    {
        SimNetwork network = New(seed: 12);
        network.LimitBandwidth(0, 1, 1_000);
        long start = _timeline.Now;
        SendMany(network, 100);
        List<(int Number, long Time)> arrivals = ReceiveTimes(network, start);
        Assert.InRange(arrivals.Count, 15, 25);
        AssertEach(arrivals, arrival => Assert.True(arrival.Time >= (arrival.Number + 1) * Duration.Milliseconds(100).Nanos));
        network.LimitBandwidth(0, 1, null);
        SendMany(network, 100);
        Assert.Equal(100, Receive(network).Count);
    }

    [Fact]
    public void Other_lanes_work_while_the_bulk_lane_stalls()
    {
        SimNetwork network = New(seed: 13);
        network.StallBulk(0, 1, isStalled: true);
        network.Transport(0).TrySend(Message(0, 1, 1) with { Lane = Lane.Bulk });
        network.Transport(0).TrySend(Message(0, 1, 2) with { Lane = Lane.Control });
        Assert.Equal([2], Receive(network));
    }

    [Fact]
    public void Corrupted_messages_never_arrive()
    {
        SimNetwork network = New(seed: 14);
        network.Options = new LinkOptions { CorruptPerMille = 20 };
        SendMany(network, 1_000);
        int arrived = Receive(network).Count;
        Assert.True(_counts[FaultKind.CorruptFrame] > 5);
        Assert.True(arrived < 1_000 - (int)_counts[FaultKind.CorruptFrame]);
    }

    [Fact]
    public void A_late_duplicate_arrives_much_later()
    {
        SimNetwork network = New(seed: 15);
        network.Options = new LinkOptions { LateCopyPerMille = 1_000 };
        long start = _timeline.Now;
        SendMany(network, 50);
        List<(int Number, long Time)> arrivals = ReceiveTimes(network, start);
        Assert.Equal(100, arrivals.Count);
        Assert.InRange(arrivals.Count(arrival => arrival.Time < Duration.Milliseconds(100).Nanos), 50, 55);
        Assert.Contains(arrivals, arrival => arrival.Time > Duration.Seconds(20).Nanos);
    }

    [Fact]
    public void A_slow_network_delays_messages()
    {
        SimNetwork network = New(seed: 16);
        network.SetSlowdown(0, 1, 100);
        network.SetSlowdown(10);
        long start = _timeline.Now;
        SendMany(network, 50);
        AssertEach(ReceiveTimes(network, start), arrival => Assert.True(arrival.Time >= Duration.Milliseconds(10).Nanos));
        start = _timeline.Now;
        SendMany(network, 50, from: 1, to: 0);
        AssertEach(ReceiveTimes(network, start), arrival => Assert.True(arrival.Time >= Duration.Milliseconds(1).Nanos));
    }

    // A message to an unknown address is refused at once, as the transport interface requires.
    [Fact]
    public void An_unknown_address_is_refused()
    {
        SimNetwork network = New(seed: 9);
        Assert.False(network.Transport(0).TrySend(Message(0, 1, 1) with { ToAddress = new ServerAddress("nobody:1") }));
    }

    private SimNetwork New(ulong seed) =>
        new(_timeline, seed, [new ServerAddress("s0:1"), new ServerAddress("s1:1"), new ServerAddress("s2:1")], _counts);

    private static void SendMany(SimNetwork network, int count, int from = 0, int to = 1)
    {
        for (int i = 0; i < count; i++)
        {
            network.Transport(from).TrySend(Message(from, to, i));
        }
    }

    private static Envelope Message(int from, int to, int number) => new()
    {
        From = new ServerId($"id{from}"),
        FromDisk = new DiskId(1, 1),
        FromAddress = new ServerAddress($"s{from}:1"),
        ToAddress = new ServerAddress($"s{to}:1"),
        Lane = Lane.Control,
        Message = ServerMessage.Of(new StatsRequest((ulong)number)),
    };

    private List<int> Receive(SimNetwork network) => [.. ReceiveTimes(network, 0).Select(arrival => arrival.Number)];

    private List<(int Number, long Time)> ReceiveTimes(SimNetwork network, long start)
    {
        List<(int, long)> arrived = [];
        while (_timeline.TryAdvance(_timeline.Now + 60_000_000_000, out SimEvent next))
        {
            if (network.TryReceive(next.Slot, out _, out Envelope envelope))
            {
                arrived.Add(((int)((StatsRequest)envelope.Message.Body!).Round, _timeline.Now - start));
            }
        }

        return arrived;
    }
}
