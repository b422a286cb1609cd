using System.Net;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;

namespace RaftSim.DotNext;

/// <summary>Queues incoming connections until DotNext accepts them.</summary>
/// <param name="onBind">
/// Called with this listener when DotNext binds it, and with <see langword="null"/> when it unbinds.
/// </param>
internal sealed class ConnectionListener(Action<ConnectionListener?> onBind) : IConnectionListener, IConnectionListenerFactory
{
    private readonly Channel<ConnectionContext> _connections = Channel.CreateUnbounded<ConnectionContext>();

    /// <inheritdoc/>
    public EndPoint EndPoint { get; private set; } = new IPEndPoint(IPAddress.None, 0);

    /// <summary>Queues a connection. Returns false if DotNext no longer listens.</summary>
    public bool TryAdd(ConnectionContext connection) => _connections.Writer.TryWrite(connection);

    /// <inheritdoc/>
    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        EndPoint = endpoint;
        onBind(this);
        return ValueTask.FromResult<IConnectionListener>(this);
    }

    /// <inheritdoc/>
    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        bool isOpen = await _connections.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(false);
        return isOpen && _connections.Reader.TryRead(out ConnectionContext? connection) ? connection : null;
    }

    /// <inheritdoc/>
    public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
    {
        onBind(null);
        _connections.Writer.TryComplete();
        return ValueTask.CompletedTask;
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => UnbindAsync();
}
