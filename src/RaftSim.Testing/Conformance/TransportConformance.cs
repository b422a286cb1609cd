using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using RaftSim.Raft;
using RaftSim.Server;
using static RaftSim.Testing.TransportRules;

namespace RaftSim.Testing;

/// <summary>
/// The contract of <see cref="ITransport"/> as xunit tests. Derive a test class, and implement <see cref="Open"/>. The tests run
/// on a healthy network, and expect that up to 500 queued messages reach a receiver that is running. Every call and wait has a
/// time limit, and a failure names the broken rule.
/// </summary>
public abstract class TransportConformance : IAsyncLifetime
{
    private const int QueuedMessages = 500;
    private const int QueuedBytes = 4 << 20;
    private const int FloodMessages = 10_000;

    private readonly MessageLedger _ledger;

    /// <summary>Prepares one test.</summary>
    protected TransportConformance()
    {
        Harness = new(endpoint =>
        {
            if (endpoint.Address.IsNone)
            {
                endpoint.Address = NewAddress();
            }

            return Open(endpoint.Address, endpoint.Accept);
        });
        _ledger = new(Watchdog);
        Driver = new(Watchdog, Harness, _ledger, RunUntilAsync);
    }

    public static TheoryData<ServerMessageKind> Kinds => [.. EnvelopeSamples.Kinds];

    public static TheoryData<Lane> Lanes => [.. Enum.GetValues<Lane>()];

    internal Watchdog Watchdog { get; } = new();

    /// <summary>
    /// Whether messages arrive on the transport's own threads. Override it and <see cref="RunUntilAsync"/> for virtual time.
    /// </summary>
    protected virtual bool RunsInRealTime => true;

    private protected TransportHarness Harness { get; }

    private protected TransportDriver Driver { get; }

    private protected Payloads Payloads { get; } = new();

    /// <summary>Streams and sockets, which are disposed before the transports.</summary>
    private protected List<IDisposable> Resources { get; } = [];

    /// <inheritdoc/>
    public virtual Task InitializeAsync() => Task.CompletedTask;

    /// <summary>Disposes the transports that are still open.</summary>
    public virtual async Task DisposeAsync()
    {
        if (!Watchdog.HasFailed)
        {
            await Watchdog.RunAsync(CloseAllAsync);
            return;
        }

        // A broken transport may block or throw here, too, which must not hide the failure of the test.
        Task[] closing =
        [
            .. Resources.ToArray().Select(static resource => Task.Run(resource.Dispose)),
            .. Harness.Endpoints.Select(static endpoint => Task.Run(() => TransportHarness.CloseAsync(endpoint))),
        ];
        await Task.WhenAll(closing).WaitAsync(TimeSpan.FromSeconds(1)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    [Theory]
    [MemberData(nameof(Lanes))]
    public Task Message_reaches_the_addressed_server_only(Lane lane) => CheckAsync(async (a, b) =>
    {
        TransportEndpoint c = await Driver.StartAsync();
        foreach ((TransportEndpoint from, TransportEndpoint to) in new[] { (a, b), (a, c), (b, a), (c, b), (a, b) })
        {
            await Driver.DeliverAsync(Delivery, from, to, lane);
        }
    });

    // Raft's pipelining needs this for throughput (dissertation §10.2.1). Large messages may take another path than small ones.
    [Theory]
    [MemberData(nameof(Lanes))]
    public Task Lane_keeps_the_order(Lane lane) => CheckAsync(async (a, b) =>
    {
        await Driver.DeliverAsync(Delivery, a, b, lane);
        await SendBatchAsync(a, b, lane, [.. Enumerable.Range(0, QueuedMessages).Select(i => i switch
        {
            100 => Payloads.Append(2 << 20),
            _ when i % 50 == 1 => Payloads.Append(100_000),
            _ => Ping((ulong)i),
        })]);
    });

    [Theory]
    [MemberData(nameof(Kinds))]
    public Task Envelope_arrives_unchanged(ServerMessageKind kind) => CheckAsync(async (a, b) =>
    {
        for (ulong seed = 1; seed <= 40; seed++)
        {
            Envelope sample = new EnvelopeSamples(seed).Envelope(kind) with { ToAddress = b.Address };
            await Driver.ExpectAsync(Delivery, Driver.Send(a.Transport!, sample));
        }
    });

    // Framing bugs show up at sizes near a power of two.
    [Theory]
    [MemberData(nameof(Lanes))]
    public Task Messages_of_up_to_16_MiB_arrive(Lane lane) => CheckAsync(async (a, b) =>
    {
        IEnumerable<int> powers = Enumerable.Range(12, 9).Select(static bits => 1 << bits);
        IEnumerable<int> edges = powers.SelectMany(static power => new[] { power - 1, power, power + 1 });
        await Driver.DeliverAsync(Delivery, a, b, lane);
        foreach (int bytes in edges.Concat([Limits.MessageBytesMax, Limits.MessageBytesMax]))
        {
            if (bytes > QueuedBytes)
            {
                // A duplicate of the previous message may still fill the queue.
                await Driver.RetransmitAsync(Size, a, b, lane);
            }

            ServerMessage message = Payloads.AppendFilling(TransportDriver.Envelope(a, b.Address, lane), bytes);
            await Driver.DeliverAsync(Size, a, b, lane, message);
        }
    });

    // A pool has a bucket for each size, and a ring of buffers wraps around only after many messages.
    [Theory]
    [MemberData(nameof(Lanes))]
    public Task Payloads_stay_intact_after_delivery(Lane lane) => CheckAsync(async (a, b) =>
    {
        await Driver.DeliverAsync(Delivery, a, b, lane);
        foreach ((int bytes, int count) in new[] { (64, 4_500), (3_000, 300), (30_000, 70), (200_000, 20), (1_500_000, 6) })
        {
            IEnumerable<ServerMessage> messages = Enumerable.Range(0, count).Select(_ => Payloads.Append(bytes));
            foreach (ServerMessage[] batch in messages.Chunk(Math.Min(QueuedMessages / 2, QueuedBytes / bytes)))
            {
                await SendBatchAsync(a, b, lane, batch);
            }
        }
    });

    // A server can send a message to itself, as a leader without other servers does.
    [Fact]
    public Task Message_to_oneself_arrives() => CheckAsync(async (a, _) =>
    {
        foreach (Lane lane in Enum.GetValues<Lane>())
        {
            await Driver.DeliverAsync(ToItself, a, a, lane, Payloads.Append(1_000));
            await Driver.DeliverAsync(ToItself, a, a, lane, Payloads.Append(1_000));
        }
    });

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("no address at all")]
    [InlineData("127.0.0.1:notaport")]
    [InlineData("127.0.0.1:99999")]
    public Task Unknown_address_does_no_harm(string? address) => CheckAsync(async (a, b) =>
    {
        ServerAddress nowhere = address is null ? UnusedAddress() : new(address);
        foreach (Lane lane in Enum.GetValues<Lane>())
        {
            for (int i = 0; i < 10; i++)
            {
                _ = Driver.Send(a, nowhere, lane);
            }

            _ = Driver.Send(a, default, lane);
            foreach (ServerAddress target in new[] { nowhere, default })
            {
                _ = Driver.Call($"Reroute of '{target}'", () => a.Transport!.Reroute(target));
            }

            await Driver.DeliverAsync(Unsendable, a, b, lane);
        }
    });

    // The result of TrySend is not checked: a transport may encode later, or not at all.
    [Theory]
    [MemberData(nameof(Lanes))]
    public Task A_message_that_cannot_be_encoded_does_no_harm(Lane lane) => CheckAsync(async (a, b) =>
    {
        RaftMessage append = Payloads.Append(1_000).Raft;
        LogEntry[] withGap = [append.Entries.Span[0], append.Entries.Span[2]];
        _ = Driver.Send(a, b.Address, lane, ServerMessage.Of(append with { Entries = withGap }));
        await Driver.DeliverAsync(Unsendable, a, b, lane);

        // This one may fill the queue for a moment.
        _ = Driver.Send(a, b.Address, lane, Payloads.Append(Limits.MessageBytesMax + 1));
        await Driver.RetransmitAsync(Unsendable, a, b, lane);
    });

    [Fact]
    public Task Sending_after_disposal_does_no_harm() => CheckAsync(async (a, b) =>
    {
        ITransport disposed = a.Transport!;
        await Driver.DeliverAsync(Delivery, a, b, Lane.Control);
        await Driver.CloseAsync(a);
        foreach (ServerAddress to in new[] { b.Address, a.Address, UnusedAddress(), default })
        {
            Array.ForEach(Enum.GetValues<Lane>(), lane => Driver.Send(disposed, TransportDriver.Envelope(a, to, lane)));
            _ = Driver.Call($"Reroute of '{to}' after disposal", () => disposed.Reroute(to));
        }

        // Gives a refused message the time to arrive.
        await Driver.DeliverAsync(Delivery, await Driver.StartAsync(), b, Lane.Control);
    });

    [Fact]
    public Task Sending_does_not_wait_for_a_connection() => CheckAsync(async (a, b) =>
    {
        if (!RunsInRealTime)
        {
            return;
        }

        List<ServerAddress> running = [b.Address];
        while (running.Count < TransportDriver.SlowCallsMax)
        {
            running.Add((await Driver.StartAsync()).Address);
        }

        List<ServerAddress> unused = running.ConvertAll(_ => UnusedAddress());
        List<ServerAddress> silent = running.ConvertAll(_ => SilentAddress(out Task _));
        foreach (Lane lane in Enum.GetValues<Lane>())
        {
            foreach (ServerAddress address in running.Concat(unused).Concat(silent))
            {
                _ = Driver.Send(a, address, lane);
            }
        }

        await Driver.RetransmitAsync(IndependentServers, a, b, Lane.Control);
    });

    [Fact]
    public Task Bulk_does_not_delay_control() => CheckAsync(async (a, b) =>
    {
        SentMessage large = await BlockReceiverAsync(a, b, Lane.Bulk, Payloads.Append(3 * Limits.CommandBytesMax));
        await Driver.DeliverAsync(IndependentLanes, a, b, Lane.Control);
        b.Unblock();
        await Driver.ExpectAsync(Delivery, large);
    });

    // A transport may refuse what it cannot queue, or accept and drop it. A full queue also shows what lanes and servers share.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task The_queue_is_bounded_when_the_receiver_stops_reading(bool stuck) => CheckAsync(async (a, other) =>
    {
        if (!RunsInRealTime)
        {
            return;
        }

        foreach (Lane lane in Enum.GetValues<Lane>())
        {
            TransportEndpoint b = await Driver.StartAsync();
            await Driver.RetransmitAsync(Delivery, a, b, lane);
            await (stuck ? BlockReceiverAsync(a, b, lane, Ping(1)) : Driver.CloseAsync(b));
            List<SentMessage> flood = await FloodAsync(a, b, lane);
            await Driver.RetransmitAsync(IndependentServers, a, other, lane);
            if (stuck)
            {
                foreach (Lane free in Enum.GetValues<Lane>().Where(free => free != lane))
                {
                    await Driver.DeliverAsync(IndependentLanes, a, b, free);
                }
            }

            b.Unblock();
            if (!stuck)
            {
                await Driver.OpenAsync(b);
            }

            // Twice, because the message that reconnects may overtake the backlog.
            await Driver.RetransmitAsync(Recovery, a, b, lane);
            await Driver.RetransmitAsync(Recovery, a, b, lane);
            Watchdog.Require(
                flood.Count(static sent => sent.HasArrived) < FloodMessages,
                BoundedQueue,
                $"{FloodMessages} messages of 64 KiB were queued on lane {lane}");

            // The next lane starts with empty queues.
            await Driver.CloseAsync(a);
            await Driver.CloseAsync(b);
            _ledger.CheckRetained();
            a = await Driver.StartAsync();
        }
    });

    [Theory]
    [MemberData(nameof(Lanes))]
    public Task Messages_flow_again_when_the_receiver_comes_back(Lane lane) => CheckAsync(async (a, b) =>
    {
        // The receiver is down before the first connection, and then twice with one. Last, the sender restarts.
        foreach (TransportEndpoint restarting in new[] { b, b, b, a })
        {
            await Driver.CloseAsync(restarting);
            int sentWhileDown = restarting == b ? 5 : 0;
            for (int i = 0; i < sentWhileDown; i++)
            {
                _ = Driver.Send(a, b.Address, lane);
            }

            await Driver.OpenAsync(restarting);
            await Driver.RetransmitAsync(Recovery, a, b, lane);
            await Driver.ExpectAsync(Recovery, [.. Enumerable.Range(0, 20).Select(_ => Driver.Send(a, b.Address, lane))]);
        }
    });

    // All lanes are busy at once, so that a buffer that connections share corrupts messages.
    [Fact]
    public Task Many_senders_reach_one_receiver() => CheckAsync(async (a, hub) =>
    {
        List<TransportEndpoint> senders = [a];
        while (senders.Count < 6)
        {
            senders.Add(await Driver.StartAsync());
        }

        foreach (int rounds in new[] { 1, QueuedMessages / senders.Count })
        {
            await Driver.ExpectAsync(Delivery, [
                .. from round in Enumerable.Range(0, rounds)
                   from sender in senders
                   from lane in Enum.GetValues<Lane>()
                   select Driver.Send(sender, hub.Address, lane, Payloads.Append(1_000))]);
        }
    });

    // The race in a shared decoder is too rare to provoke. But its cache returns one instance of an id for both connections.
    [Fact]
    public Task Connections_do_not_share_a_decoder() => CheckAsync(async (a, hub) =>
    {
        if (!RunsInRealTime)
        {
            return;
        }

        ConcurrentDictionary<Lane, string> ids = new();
        void RecordId(Envelope envelope) => ids[envelope.Lane] = envelope.To.Value;
        hub.Receiver = RecordId + hub.Receiver;

        // The first message keeps its thread, because one decoder for each thread is safe.
        SentMessage first = await BlockReceiverAsync(a, hub, Lane.Bulk, Ping(1));
        await Driver.DeliverAsync(IndependentLanes, await Driver.StartAsync(), hub, Lane.Control);
        hub.Unblock();
        await Driver.ExpectAsync(Delivery, first);

        bool wasDecoded = !ReferenceEquals(ids[Lane.Bulk], first.Envelope.To.Value);
        bool isShared = wasDecoded && ReferenceEquals(ids[Lane.Bulk], ids[Lane.Control]);
        Watchdog.Require(!isShared, OwnDecoder, "one decoder has read the messages of two servers, on two lanes");
    });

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

    private protected static ulong[] Rounds(TransportEndpoint endpoint) =>
        [.. endpoint.Arrived.Select(static envelope => ((StatsRequest)envelope.Message.Body!).Round)];

    /// <summary>Runs a test with two servers.</summary>
    private protected Task CheckAsync(Func<TransportEndpoint, TransportEndpoint, Task> test) => Watchdog.RunAsync(async () =>
    {
        await test(await Driver.StartAsync(), await Driver.StartAsync());
        await CloseAllAsync();
        _ledger.CheckRetained();
    });

    private protected ServerAddress UnusedAddress()
    {
        ServerAddress address = default;
        Watchdog.Step(Lifetime, nameof(NewAddress), () => address = NewAddress());
        return address;
    }

    /// <summary>Returns an unused address. If it is a loopback IP:PORT, a socket there connects and never responds.</summary>
    private protected ServerAddress SilentAddress(out Task connected)
    {
        ServerAddress address = UnusedAddress();
        connected = Task.CompletedTask;
        if (IPEndPoint.TryParse(address.Value, out IPEndPoint? local) && IPAddress.IsLoopback(local.Address))
        {
            Socket listener = new(local.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            Socket connection = new(local.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            Resources.AddRange(listener, connection);
            try
            {
                listener.Bind(local);
                listener.Listen();
                connected = listener.AcceptAsync(connection);
            }
            catch (SocketException)
            {
                // The address of a transport without sockets need not be a free port.
            }
        }

        return address;
    }

    private async Task CloseAllAsync()
    {
        Resources.ForEach(resource => Watchdog.Step(Lifetime, "disposing a stream", resource.Dispose));
        Resources.Clear();
        foreach (TransportEndpoint endpoint in Harness.Endpoints)
        {
            await Driver.CloseAsync(endpoint);
        }
    }

    private Task SendBatchAsync(TransportEndpoint from, TransportEndpoint to, Lane lane, ServerMessage[] batch) =>
        Driver.ExpectAsync(Delivery, Array.ConvertAll(batch, message => Driver.Send(from, to.Address, lane, message)));

    // Sends a message at which the receiver's callback blocks.
    private async Task<SentMessage> BlockReceiverAsync(
        TransportEndpoint from, TransportEndpoint to, Lane lane, ServerMessage message)
    {
        if (!RunsInRealTime)
        {
            return Driver.Send(from, to.Address, lane, message);
        }

        to.Block(lane);
        SentMessage sent = Driver.Send(from, to.Address, lane, message);
        Watchdog.Require(!sent.IsRefused, Refusal, $"TrySend returned false for {sent}");
        await Driver.WaitAsync(Delivery, $"the wait for {sent}", () => to.IsReceiverBlocked);
        return sent;
    }

    // One refusal does not end the flood, because the sender's queue may still drain into an unbounded one of the receiver.
    private async Task<List<SentMessage>> FloodAsync(TransportEndpoint from, TransportEndpoint to, Lane lane)
    {
        const int RefusalsMax = 40;
        ServerMessage message = Payloads.Append(64 << 10);
        List<SentMessage> accepted = [];
        int refusals = 0;
        int inARow = 0;
        while (accepted.Count < FloodMessages && refusals < RefusalsMax && inARow <= TransportDriver.SlowCallsMax)
        {
            SentMessage sent = Driver.Send(from, to.Address, lane, message);
            if (sent.IsRefused)
            {
                refusals++;
                inARow++;
                await Task.Delay(TransportHarness.RetryInterval, TimeProvider.System);
            }
            else
            {
                accepted.Add(sent);
                inARow = 0;
            }
        }

        return accepted;
    }
}
