using RaftSim.Raft;
using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>
/// The contract of <see cref="ITransport"/> as xunit tests. Derive a test class, and implement <see cref="Open"/>. The tests run
/// on a healthy network, and expect that up to 500 queued messages reach a receiver that is running.
/// </summary>
public abstract class TransportConformance : IAsyncLifetime
{
    private const int FloodMessages = 10_000;

    /// <summary>Prepares one test.</summary>
    protected TransportConformance() => Harness = new(endpoint =>
    {
        endpoint.Address = endpoint.Address.IsNone ? NewAddress() : endpoint.Address;
        return Open(endpoint.Address, endpoint.Accept);
    });

    public static TheoryData<ServerMessageKind> Kinds => [.. EnvelopeSamples.Kinds];

    public static TheoryData<Lane> Lanes => [.. Enum.GetValues<Lane>()];

    /// <summary>
    /// Whether messages arrive on the transport's own threads. Override it and <see cref="RunUntilAsync"/> for virtual time.
    /// </summary>
    protected virtual bool RunsInRealTime => true;

    private protected TransportHarness Harness { get; }

    /// <inheritdoc/>
    public virtual Task InitializeAsync() => Task.CompletedTask;

    /// <summary>Disposes the transports that are still open.</summary>
    public virtual Task DisposeAsync() => Harness.DisposeAsync().AsTask();

    [Theory]
    [MemberData(nameof(Lanes))]
    public async Task Message_reaches_the_addressed_server_only(Lane lane)
    {
        (TransportEndpoint a, TransportEndpoint b) = (await Harness.StartAsync(), await Harness.StartAsync());
        TransportEndpoint c = await Harness.StartAsync();
        Assert.True(a.Send(b, lane, Ping(1)));
        Assert.True(await RunUntilAsync(() => b.Count == 1));
        Assert.True(a.Send(c, lane, Ping(2)));
        Assert.True(await RunUntilAsync(() => c.Count == 1));
        Assert.Equal([1UL], Rounds(b));
        Assert.Equal([2UL], Rounds(c));
        Assert.Equal(0, a.Count);
    }

    // Messages of one lane arrive in order. Raft's pipelining needs this for throughput (dissertation §10.2.1).
    [Theory]
    [MemberData(nameof(Lanes))]
    public async Task Lane_keeps_the_order(Lane lane)
    {
        const int Count = 500;
        (TransportEndpoint a, TransportEndpoint b) = (await Harness.StartAsync(), await Harness.StartAsync());
        Assert.True(a.Send(b, lane, Ping(0)));
        Assert.True(await RunUntilAsync(() => b.Count == 1));
        for (ulong i = 1; i <= Count; i++)
        {
            Assert.True(a.Send(b, lane, Ping(i)));
        }

        Assert.True(await RunUntilAsync(() => b.Count == Count + 1));
        Assert.Equal(Enumerable.Range(0, Count + 1).Select(i => (ulong)i), Rounds(b));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Envelope_arrives_unchanged(ServerMessageKind kind)
    {
        (TransportEndpoint a, TransportEndpoint b) = (await Harness.StartAsync(), await Harness.StartAsync());
        for (ulong seed = 1; seed <= 40; seed++)
        {
            Envelope sent = new EnvelopeSamples(seed).Envelope(kind) with { ToAddress = b.Address };
            int before = b.Count;
            Assert.True(a.Transport!.TrySend(sent));
            Assert.True(await RunUntilAsync(() => b.Count > before));
            Assert.Equal(ValueText.Of(sent), ValueText.Of(b.Arrived[^1]));
        }
    }

    // A server can send a message to itself, as a leader without other servers does.
    [Fact]
    public async Task Message_to_oneself_arrives()
    {
        TransportEndpoint a = await Harness.StartAsync();
        Assert.True(a.Send(a, Lane.Control, Ping(7)));
        Assert.True(await RunUntilAsync(() => a.Count == 1));
        Assert.Equal([7UL], Rounds(a));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("no address at all")]
    [InlineData("127.0.0.1:notaport")]
    [InlineData("127.0.0.1:99999")]
    public async Task Unknown_address_does_no_harm(string? address)
    {
        (TransportEndpoint a, TransportEndpoint b) = (await Harness.StartAsync(), await Harness.StartAsync());
        ServerAddress nowhere = address is null ? NewAddress() : new(address);
        for (ulong i = 1; i <= 10; i++)
        {
            _ = a.Send(nowhere, new("nobody"), Lane.Control, Ping(i));
        }

        _ = a.Send(default, default, Lane.Control, Ping(11));
        Assert.True(a.Send(b, Lane.Control, Ping(12)));
        Assert.True(await RunUntilAsync(() => b.Count == 1));
        Assert.Equal([12UL], Rounds(b));
        Assert.Equal(0, a.Count);
    }

    [Fact]
    public async Task Bulk_does_not_delay_control()
    {
        (TransportEndpoint a, TransportEndpoint b) = (await Harness.StartAsync(), await Harness.StartAsync());
        if (RunsInRealTime)
        {
            b.Block(Lane.Bulk);
        }

        ServerMessage large = Append(entries: 3, payloadBytes: Limits.CommandBytesMax);
        Assert.True(a.Send(b, Lane.Bulk, large));
        Assert.True(a.Send(b, Lane.Control, Ping(1)));
        Assert.True(await RunUntilAsync(() => b.Arrived.Any(envelope => envelope.Lane == Lane.Control)));
        b.Unblock();
        Assert.True(await RunUntilAsync(() => b.Count == 2));
        Envelope arrived = b.Arrived.Single(envelope => envelope.Lane == Lane.Bulk);
        Assert.Equal(ValueText.Of(large), ValueText.Of(arrived.Message));
    }

    // A transport may refuse what it cannot queue, or accept and drop it.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_queue_is_bounded_when_the_receiver_stops_reading(bool stuck)
    {
        (TransportEndpoint a, TransportEndpoint b) = (await Harness.StartAsync(), await Harness.StartAsync());
        if (!RunsInRealTime)
        {
            return;
        }

        Assert.True(a.Send(b, Lane.Bulk, Ping(1)));
        Assert.True(await RunUntilAsync(() => b.Count == 1));
        if (stuck)
        {
            b.Block(Lane.Bulk);
        }
        else
        {
            await TransportHarness.CloseAsync(b);
        }

        ServerMessage message = Append(entries: 1, payloadBytes: 64 << 10);
        if (Enumerable.Range(0, FloodMessages).All(_ => a.Send(b, Lane.Bulk, message)))
        {
            b.Unblock();
            await (stuck ? Task.CompletedTask : Harness.OpenAsync(b));
            Assert.True(await RunUntilAsync(
                () => b.Arrived.Count(static envelope => envelope.Message.Kind == ServerMessageKind.StatsRequest) > 1,
                () => a.Send(b, Lane.Bulk, Ping(2))));
            Assert.True(b.Count < FloodMessages, "10,000 messages of 64 KiB were queued");
        }
    }

    [Theory]
    [MemberData(nameof(Lanes))]
    public async Task Messages_flow_again_when_the_receiver_comes_back(Lane lane)
    {
        (TransportEndpoint a, TransportEndpoint b) = (await Harness.StartAsync(), await Harness.StartAsync());
        Assert.True(a.Send(b, lane, Ping(1)));
        Assert.True(await RunUntilAsync(() => b.Count == 1));
        await TransportHarness.CloseAsync(b);
        ulong round = 1;
        for (int i = 0; i < 5; i++)
        {
            _ = a.Send(b, lane, Ping(++round));
        }

        int before = b.Count;
        ServerAddress address = b.Address;
        await Harness.OpenAsync(b);
        Assert.Equal(address, b.Address);
        Assert.True(await RunUntilAsync(() => b.Count >= before + 3, () => a.Send(b, lane, Ping(++round))));
        ulong[] rounds = Rounds(b);
        Assert.Equal(rounds.Order(), rounds);
    }

    [Fact]
    public async Task Many_senders_reach_one_receiver()
    {
        const int Count = 100;
        TransportEndpoint hub = await Harness.StartAsync();
        TransportEndpoint[] senders = new TransportEndpoint[6];
        for (int i = 0; i < senders.Length; i++)
        {
            senders[i] = await Harness.StartAsync();
            Assert.True(senders[i].Send(hub, Lane.Control, Ping(0)));
        }

        Assert.True(await RunUntilAsync(() => hub.Count == senders.Length));
        for (ulong round = 1; round <= Count; round++)
        {
            foreach (TransportEndpoint sender in senders)
            {
                Assert.True(sender.Send(hub, Lane.Control, Ping(round)));
            }
        }

        Assert.True(await RunUntilAsync(() => hub.Count == senders.Length * (Count + 1)));
        foreach (TransportEndpoint sender in senders)
        {
            Assert.Equal(
                Enumerable.Range(0, Count + 1).Select(i => (ulong)i),
                hub.Arrived.Where(envelope => envelope.From == sender.Id).Select(Round));
        }
    }

    /// <inheritdoc cref="TransportFactory"/>
    protected abstract ITransport Open(ServerAddress address, Action<Envelope> received);

    /// <summary>Returns an address at which nothing listens. Default: IP:PORT on the loopback interface.</summary>
    protected virtual ServerAddress NewAddress() => LoopbackAddresses.Next();

    /// <summary>Lets messages arrive until a condition holds. Returns false if it does not within a minute.</summary>
    /// <param name="condition">The condition.</param>
    /// <param name="retry">To be called repeatedly meanwhile, as servers retransmit messages.</param>
    protected virtual Task<bool> RunUntilAsync(Func<bool> condition, Action? retry = null) =>
        Harness.RunUntilAsync(condition, retry);

    private protected static ServerMessage Ping(ulong round) => ServerMessage.Of(new StatsRequest(round));

    private static ServerMessage Append(int entries, int payloadBytes)
    {
        LogEntry[] chunk = new LogEntry[entries];
        for (int i = 0; i < entries; i++)
        {
            byte[] payload = new byte[payloadBytes];
            payload.AsSpan().Fill((byte)(i + 1));
            chunk[i] = new(new((ulong)i + 1), new(1), EntryKind.Command, payload);
        }

        return ServerMessage.Of(new RaftMessage
        {
            Kind = RaftMessageKind.Append,
            From = new("leader"),
            To = new("follower"),
            Term = new(1),
            Entries = chunk,
        });
    }

    private protected static ulong[] Rounds(TransportEndpoint endpoint) => [.. endpoint.Arrived.Select(Round)];

    private static ulong Round(Envelope envelope) => ((StatsRequest)envelope.Message.Body!).Round;
}
