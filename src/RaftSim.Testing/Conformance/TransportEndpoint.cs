using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>One server of a <see cref="TransportHarness"/>.</summary>
internal sealed class TransportEndpoint
{
    private readonly Lock _gate = new();
    private readonly List<Envelope> _arrived = [];
    private readonly ManualResetEventSlim[] _laneGates = [.. Enum.GetValues<Lane>().Select(_ => new ManualResetEventSlim(true))];
    private int _waiting;

    public TransportEndpoint(ServerId id) => Id = id;

    /// <summary>Called after each arrival.</summary>
    public Action? OnArrival { get; set; }

    /// <summary>If set, it gets the messages instead of <see cref="Arrived"/>.</summary>
    public Action<Envelope>? Receiver { get; set; }

    /// <summary>Whether a message waits at a blocked lane.</summary>
    public bool IsReceiverBlocked => Volatile.Read(ref _waiting) > 0;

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

    /// <summary>Accepts a message; blocks while its lane is blocked.</summary>
    public void Accept(Envelope envelope)
    {
        if (_laneGates.ElementAtOrDefault((int)envelope.Lane) is { IsSet: false } blocked)
        {
            Interlocked.Increment(ref _waiting);
            blocked.Wait();
            Interlocked.Decrement(ref _waiting);
        }

        if (Receiver is { } receiver)
        {
            receiver(envelope);
        }
        else
        {
            lock (_gate)
            {
                _arrived.Add(envelope);
            }
        }

        OnArrival?.Invoke();
    }

    /// <summary>Makes the server block at every message of this lane from now on.</summary>
    public void Block(Lane lane) => _laneGates[(int)lane].Reset();

    /// <summary>Lets the server accept all messages again.</summary>
    public void Unblock()
    {
        foreach (ManualResetEventSlim lane in _laneGates)
        {
            lane.Set();
        }
    }

    /// <summary>Sends a message; false when the transport refuses it.</summary>
    public bool Send(TransportEndpoint to, Lane lane, ServerMessage message) =>
        Send(to.Address, to.Id, lane, message);

    /// <summary>Sends a message to an address; false when the transport refuses it.</summary>
    public bool Send(ServerAddress address, ServerId to, Lane lane, ServerMessage message) =>
        Transport!.TrySend(EnvelopeTo(address, to, lane, message));

    public Envelope EnvelopeTo(ServerAddress address, ServerId to, Lane lane, ServerMessage message) => new()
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
    };
}
