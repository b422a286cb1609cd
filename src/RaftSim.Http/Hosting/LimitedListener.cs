using System.Net;
using Microsoft.AspNetCore.Connections;

namespace RaftSim.Http;

/// <summary>
/// Accepts the next connection only after the previous one has a slot in the <see cref="ConnectionLimiter"/>. The others wait in
/// the kernel's listen backlog, where they use no memory or file descriptors of this process.
/// </summary>
internal sealed class LimitedListener(EndPoint address, IConnectionListenerFactory sockets, ConnectionLimiter limiter)
    : IConnectionListenerFactory, IConnectionListenerFactorySelector
{
    public bool CanBind(EndPoint endpoint) => ReferenceEquals(endpoint, address);

    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        new BoundListener(await sockets.BindAsync(endpoint, cancellationToken).ConfigureAwait(false), limiter);

    private sealed class BoundListener(IConnectionListener socket, ConnectionLimiter limiter) : IConnectionListener
    {
        private readonly CancellationTokenSource _unbound = new();

        public EndPoint EndPoint => socket.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            ConnectionContext? connection = await socket.AcceptAsync(cancellationToken).ConfigureAwait(false);
            if (connection is null || await limiter.TryAdmitAsync(connection, _unbound.Token).ConfigureAwait(false))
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
