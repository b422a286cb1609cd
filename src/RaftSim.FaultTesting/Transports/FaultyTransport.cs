using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>Sends the messages of one server through the links of a <see cref="FaultyNetwork"/>.</summary>
internal class FaultyTransport(FaultyNetwork network, ServerAddress address, ITransport inner) : ITransport, IAsyncDisposable
{
    // Delayed messages are sent from other threads, for which the inner transport need not be prepared.
    private readonly Lock _sending = new();
    private bool _isDisposed;

    protected FaultyNetwork Network => network;

    protected ServerAddress Address => address;

    public bool TrySend(in Envelope envelope)
    {
        Envelope message = envelope;
        bool isQueued = network.Link(address, message.ToAddress).Send(() => Deliver(message));
        network.Sent?.Invoke(address, message);
        return isQueued;
    }

    public bool Reroute(ServerAddress address) => inner.Reroute(address);

    public ValueTask DisposeAsync()
    {
        lock (_sending)
        {
            _isDisposed = true;
        }

        return TestTransports.DisposeAsync(inner);
    }

    private bool Deliver(in Envelope message)
    {
        lock (_sending)
        {
            return !_isDisposed && inner.TrySend(message);
        }
    }
}
