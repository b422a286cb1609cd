using RaftSim.Server;

namespace RaftSim.Conformance;

/// <summary>
/// Servers connected by one transport: everything that <see cref="TransportConformance"/> needs to know about an
/// implementation. With sockets the servers run continuously. In virtual time they run only inside
/// <see cref="RunUntilAsync"/>, which may then finish all work before it returns.
/// </summary>
public abstract class TransportHarness : IAsyncDisposable
{
    private int _servers;

    /// <summary>
    /// Whether the senders' queues fill up when a receiver does not accept messages. False for a network that delivers
    /// or drops every message when it is due.
    /// </summary>
    public virtual bool FeelsStuckReceivers => true;

    /// <summary>A well-formed address without a server.</summary>
    public abstract ServerAddress Nowhere { get; }

    /// <summary>Starts a new server that listens at its own address.</summary>
    public async Task<TransportEndpoint> StartAsync()
    {
        TransportEndpoint endpoint = new(new($"server-{++_servers}"));
        await OpenAsync(endpoint);
        return endpoint;
    }

    /// <summary>
    /// Runs the servers until the condition holds; false if it does not within the limit. The limit only catches broken
    /// transports and measures nothing. <paramref name="meanwhile"/> is called repeatedly, as servers repeat messages.
    /// </summary>
    public abstract Task<bool> RunUntilAsync(Func<bool> condition, Action? meanwhile = null);

    /// <summary>
    /// Makes the endpoint listen. Sets <see cref="TransportEndpoint.Transport"/>, and at the first call
    /// <see cref="TransportEndpoint.Address"/>, which later stays the same. Arriving messages go to
    /// <see cref="TransportEndpoint.Accept"/>.
    /// </summary>
    public abstract Task OpenAsync(TransportEndpoint endpoint);

    /// <summary>
    /// Closes the endpoint's transport. Its address has no listener until the endpoint is opened again.
    /// </summary>
    public abstract Task CloseAsync(TransportEndpoint endpoint);

    /// <summary>Closes all endpoints.</summary>
    public abstract ValueTask DisposeAsync();
}

/// <summary>One server of a <see cref="TransportHarness"/>.</summary>
public sealed class TransportEndpoint
{
    private readonly Lock _gate = new();
    private readonly List<Envelope> _arrived = [];
    private readonly ManualResetEventSlim[] _open = [.. Enum.GetValues<Lane>().Select(_ => new ManualResetEventSlim(true))];

    public TransportEndpoint(ServerId id) => Id = id;

    /// <summary>Called after each arrival.</summary>
    public Action? Arrival { get; set; }

    public ServerId Id { get; }

    public ServerAddress Address { get; set; }

    /// <summary>The transport with which this server sends; the harness sets it.</summary>
    public ITransport? Transport { get; set; }

    /// <summary>All messages that arrived, in order.</summary>
    public IReadOnlyList<Envelope> Arrived
    {
        get
        {
            lock (_gate)
            {
                return [.. _arrived];
            }
        }
    }

    /// <summary>The number of messages that arrived.</summary>
    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _arrived.Count;
            }
        }
    }

    /// <summary>Accepts a message; blocks while its lane is held.</summary>
    public void Accept(Envelope envelope)
    {
        _open[(int)envelope.Lane].Wait();
        lock (_gate)
        {
            _arrived.Add(envelope);
        }

        Arrival?.Invoke();
    }

    /// <summary>Makes the server block at every message of this lane from now on.</summary>
    public void Hold(Lane lane) => _open[(int)lane].Reset();

    /// <summary>Lets the server accept all messages again.</summary>
    public void Release()
    {
        foreach (ManualResetEventSlim lane in _open)
        {
            lane.Set();
        }
    }

    /// <summary>Sends a message; false when the transport refuses it.</summary>
    public bool Send(TransportEndpoint to, Lane lane, ServerMessage message) =>
        Send(to.Address, to.Id, lane, message);

    /// <summary>Sends a message to an address; false when the transport refuses it.</summary>
    public bool Send(ServerAddress address, ServerId to, Lane lane, ServerMessage message) => Transport!.TrySend(new()
    {
        Cluster = new(1, 2),
        From = Id,
        FromDisk = new(3, 4),
        FromAddress = Address,
        To = to,
        ToDisk = new(5, 6),
        ToAddress = address,
        Lane = lane,
        Message = message,
    });
}
