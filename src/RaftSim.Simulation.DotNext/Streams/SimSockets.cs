using RaftSim.Raft;
using RaftSim.Runtime;
using RaftSim.Server;

namespace RaftSim.Simulation.DotNext;

/// <summary>The connections of one incarnation of a server.</summary>
internal sealed class SimSockets(World world, SimServer server, SimProcess process) : IStreamTransport
{
    private readonly ServerAddress _address = server.Options.Address;
    private readonly List<SimStream> _open = [];
    private bool _isClosed;

    public World World => world;

    public SimServer Server => server;

    public SimProcess Process => process;

    /// <summary>Whether the machine has lost its power, so that it neither closes nor refuses connections.</summary>
    public bool IsPoweredOff { get; private set; }

    /// <summary>Takes the incoming connections; <see langword="null"/> while they are refused.</summary>
    public Action<Stream>? Listener { get; private set; }

    /// <summary>Returns the sockets of a server's latest incarnation; <see langword="null"/> if it has never run.</summary>
    public SimSockets? Of(int other) => ((EngineHost?)world.At(other).Engine)?.Sockets;

    public void TakeStreams(Action<Stream>? opened) => Listener = _isClosed ? null : opened;

    public async Task<Stream> OpenStreamAsync(ServerAddress address, CancellationToken cancellationToken = default)
    {
        int? target = world.Network.Find(address);
        if (target is null && world.Network.IsVacated(address))
        {
            await Task.Delay(Timeout.InfiniteTimeSpan, process.Time, cancellationToken).ConfigureAwait(false);
        }

        if (target is null || _isClosed)
        {
            throw new IOException($"cannot connect to {address}");
        }

        SimStream stream = Open(target.Value, new RpcDecoder(), isClient: true);
        try
        {
            await stream.ConnectAsync(cancellationToken).ConfigureAwait(false);
            return stream;
        }
        catch
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Creates this server's end of a connection.</summary>
    public SimStream Open(int other, RpcDecoder decoder, bool isClient)
    {
        SimStream stream = new(this, other, decoder, isClient);
        _open.Add(stream);
        return stream;
    }

    public void Forget(SimStream stream) => _open.Remove(stream);

    /// <summary>Addresses a message of DotNext, as the server does for those of the built-in engine.</summary>
    public Envelope EnvelopeFor(int other, in RaftMessage message)
    {
        SimServer receiver = world.At(other);
        return new()
        {
            Cluster = server.Node?.Cluster ?? default,
            From = server.Status.Self,
            FromDisk = server.DiskId,
            FromAddress = _address,
            To = receiver.Status.Self,
            ToDisk = receiver.DiskId,
            ToAddress = receiver.Options.Address,
            Lane = message.Entries.IsEmpty ? Lane.Control : Lane.Bulk,
            Message = ServerMessage.Of(message with { From = server.Status.Self, To = receiver.Status.Self }),
        };
    }

    /// <summary>Closes all connections, because the server stops.</summary>
    public void Close(bool isPowerLoss)
    {
        _isClosed = true;
        IsPoweredOff = isPowerLoss;
        Listener = null;
        foreach (SimStream stream in _open.ToArray())
        {
            stream.Abort();
        }
    }

    bool ITransport.TrySend(in Envelope envelope) => throw new NotSupportedException("the server sends its messages itself");
}
