using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Integration.Tests.Faults;

/// <summary>
/// Connects the servers of one process, and drops, delays and refuses their messages. Data in transit on a stream
/// arrives once the link is repaired, even if the sender is gone, as with the buffers of TCP.
/// </summary>
internal sealed class FaultyNetwork(int servers)
{
    private readonly LoopbackHub _hub = new() { EncodesMessages = true };
    private readonly Link[] _links = [.. Enumerable.Range(0, servers * servers).Select(_ => new Link())];

    /// <summary>Returns the address of a server.</summary>
    public static ServerAddress AddressOf(int server) => new($"s{server + 1}:1");

    /// <summary>The link from one server to another.</summary>
    public Link this[int from, int to] => _links[(from * servers) + to];

    /// <summary>Called on the sender's thread with its number, after it has sent a message.</summary>
    public Action<int, Envelope> Sent { get; set; } = static (_, _) => { };

    /// <summary>Lets nothing from a server and nothing for it arrive.</summary>
    public void Isolate(int server)
    {
        for (int other = 0; other < servers; other++)
        {
            this[server, other].Cut();
            this[other, server].Cut();
        }
    }

    /// <summary>Connects the server with these options. Its name ends with its number from 1.</summary>
    public void Attach(RaftServerOptions options)
    {
        int number = options.Name[1] - '1';
        options.Address = AddressOf(number);
        options.Transport = received => new Transport(this, number, _hub.Connect(AddressOf(number), received));
    }

    /// <summary>Repairs all links.</summary>
    public void Heal() => Array.ForEach(_links, link => link.Heal());

    private static int NumberOf(ServerAddress address) => address.Value[1] - '1';

    private static async Task CarryAsync(Stream source, Stream sink, Link link, Func<bool, Task> pass)
    {
        byte[] buffer = new byte[16 << 10];
        try
        {
            while (true)
            {
                // Data that was sent while other data was in transit has been in transit, too, so it is not delayed again.
                ValueTask<int> next = source.ReadAsync(buffer);
                bool isLater = !next.IsCompleted;
                int count = await next;
                if (count == 0)
                {
                    return;
                }

                await pass(isLater);
                await link.TransmitAsync(count);
                await sink.WriteAsync(buffer.AsMemory(0, count));
            }
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException or InvalidOperationException)
        {
            // One end has closed the stream.
        }
        finally
        {
            await sink.DisposeAsync();
        }
    }

    private sealed class Transport(FaultyNetwork network, int server, LoopbackTransport inner)
        : IStreamTransport, IAsyncDisposable
    {
        public bool TrySend(in Envelope envelope)
        {
            bool isSent = network[server, NumberOf(envelope.ToAddress)].IsCut || inner.TrySend(envelope);
            network.Sent(server, envelope);
            return isSent;
        }

        public void TakeStreams(Action<Stream>? opened) => inner.TakeStreams(opened);

        public async Task<Stream> OpenStreamAsync(ServerAddress address, CancellationToken cancellationToken = default)
        {
            int other = NumberOf(address);
            Link there = network[server, other];
            if (there.Refuses)
            {
                throw new IOException($"{address} refuses connections");
            }

            for (int trip = 0; trip < there.HandshakeTrips; trip++)
            {
                await there.PassAsync(takesTime: true).WaitAsync(cancellationToken);
            }

            Stream far = await inner.OpenStreamAsync(address, cancellationToken);
            (LoopbackStream near, LoopbackStream middle) = LoopbackStream.Connect();
            int number = there.Keep(far);
            Link back = network[other, server];
            _ = CarryAsync(middle, far, there, isLater => there.PassAsync(isLater, number));
            _ = CarryAsync(far, middle, back, isLater =>
            {
                there.Answered(number);
                return back.PassAsync(isLater);
            });
            return near;
        }

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}

/// <summary>The link from one server to another.</summary>
internal sealed class Link
{
    private readonly Lock _gate = new();
    private readonly List<Stream> _streams = [];
    private TaskCompletionSource? _cut;
    private TimeSpan _delay;

    // Data on connections up to this number waits until a later connection has received three replies: to its greeting,
    // to the empty probe that follows a failed request, and to a message with entries.
    private TaskCompletionSource? _overtaken;
    private int _overtakenThrough;
    private int _answersLeft;
    private int _connections;

    /// <summary>Whether nothing arrives over this link.</summary>
    public bool IsCut => Volatile.Read(ref _cut) is not null;

    /// <summary>Whether new connections are refused.</summary>
    public bool Refuses { get; private set; }

    /// <summary>How many times the delay passes before a stream is open.</summary>
    public int HandshakeTrips { get; set; } = 1;

    /// <summary>The bandwidth of each stream; 0 for no limit.</summary>
    public int BytesPerSecond { get; set; }

    /// <summary>Waits for as long as the bandwidth needs for some bytes.</summary>
    public async Task TransmitAsync(int bytes)
    {
        if (BytesPerSecond is > 0 and int rate && bytes >= rate / 1_000)
        {
            using PeriodicTimer delay = new(TimeSpan.FromSeconds((double)bytes / rate));
            await delay.WaitForNextTickAsync();
        }
    }

    /// <summary>Lets nothing arrive until the link is repaired.</summary>
    public void Cut()
    {
        lock (_gate)
        {
            _cut ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    /// <summary>Delays all data.</summary>
    public void Slow(TimeSpan delay) => _delay = delay;

    /// <summary>
    /// Lets data on the open connections arrive after a message on the next connection. After that, nothing else
    /// arrives until the link is repaired.
    /// </summary>
    public void Overtake()
    {
        lock (_gate)
        {
            _overtaken ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _overtakenThrough = _connections;
            _answersLeft = 3;
        }
    }

    /// <summary>Records that a connection has received a reply.</summary>
    public void Answered(int connection)
    {
        lock (_gate)
        {
            if (_overtaken is not null && connection > _overtakenThrough && --_answersLeft == 0)
            {
                Cut();
                Release();
            }
        }
    }

    /// <summary>Breaks all connections, and refuses new ones.</summary>
    public void Refuse()
    {
        Refuses = true;
        lock (_gate)
        {
            _streams.ForEach(stream => stream.Dispose());
            _streams.Clear();
        }
    }

    /// <summary>Repairs the link and removes its delay.</summary>
    public void Heal()
    {
        Refuses = false;
        _delay = TimeSpan.Zero;
        lock (_gate)
        {
            _cut?.SetResult();
            _cut = null;
            Release();
        }
    }

    /// <summary>Registers a connection, so that it can be broken later. Returns its number.</summary>
    public int Keep(Stream stream)
    {
        lock (_gate)
        {
            _streams.Add(stream);
            return ++_connections;
        }
    }

    /// <summary>Waits until data that is sent now would arrive.</summary>
    public async Task PassAsync(bool takesTime, int connection = int.MaxValue)
    {
        if (connection <= Volatile.Read(ref _overtakenThrough) && Volatile.Read(ref _overtaken) is { } overtaken)
        {
            await overtaken.Task;
            return;
        }

        if (takesTime && _delay > TimeSpan.Zero)
        {
            using PeriodicTimer delay = new(_delay);
            await delay.WaitForNextTickAsync();
        }

        while (Volatile.Read(ref _cut) is { } cut)
        {
            await cut.Task;
        }
    }

    private void Release()
    {
        _overtaken?.SetResult();
        _overtaken = null;
    }
}
