using System.Net;
using Microsoft.AspNetCore.Connections;

namespace RaftSim.Http;

/// <summary>
/// Accepts the next connection only after the previous one has a slot in the <see cref="ConnectionPlaces"/>. The others wait in
/// the kernel's listen backlog, where they use no memory or file descriptors of this process.
/// </summary>
internal sealed class PlacedListener(EndPoint address, IConnectionListenerFactory sockets, ConnectionPlaces places)
    : IConnectionListenerFactory, IConnectionListenerFactorySelector
{
    public bool CanBind(EndPoint endpoint) => ReferenceEquals(endpoint, address);

    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        new Bound(await sockets.BindAsync(endpoint, cancellationToken).ConfigureAwait(false), places);

    private sealed class Bound(IConnectionListener socket, ConnectionPlaces places) : IConnectionListener
    {
        private readonly CancellationTokenSource _unbound = new();

        public EndPoint EndPoint => socket.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            ConnectionContext? connection = await socket.AcceptAsync(cancellationToken).ConfigureAwait(false);
            if (connection is null || await places.TryAdmitAsync(connection, _unbound.Token).ConfigureAwait(false))
            {
                return connection;
            }

            await connection.DisposeAsync().ConfigureAwait(false);
            return null;
        }

        public async ValueTask UnbindAsync(CancellationToken cancellationToken = default)
        {
            await _unbound.CancelAsync().ConfigureAwait(false);
            await socket.UnbindAsync(cancellationToken).ConfigureAwait(false);
        }

        public ValueTask DisposeAsync()
        {
            _unbound.Dispose();
            return socket.DisposeAsync();
        }
    }
}
