using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>
/// A transport that listens before its server exists. Messages that arrive in the meantime are lost, as on a network.
/// </summary>
internal sealed class ListeningTransport : IAsyncDisposable
{
    private volatile Action<Envelope>? _received;

    private ListeningTransport(Func<Action<Envelope>, (ITransport Transport, ServerAddress Address)> open) =>
        (Transport, Address) = open(envelope => _received?.Invoke(envelope));

    /// <summary>The transport.</summary>
    public ITransport Transport { get; }

    /// <summary>The address at which others reach it.</summary>
    public ServerAddress Address { get; }

    /// <summary>Opens the transport that the options describe.</summary>
    public static ListeningTransport Of(RaftServerOptions options, Microsoft.Extensions.Logging.ILoggerFactory? loggers) =>
        new(received => ServerResources.OpenTransportOf(options, received, loggers));

    /// <summary>Delivers messages to a server from now on.</summary>
    public (ITransport Transport, ServerAddress Address) Attach(Action<Envelope> received)
    {
        _received = received;
        return (Transport, Address);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (Transport is IAsyncDisposable asynchronous)
        {
            await asynchronous.DisposeAsync().ConfigureAwait(false);
        }
        else
        {
            (Transport as IDisposable)?.Dispose();
        }
    }
}
