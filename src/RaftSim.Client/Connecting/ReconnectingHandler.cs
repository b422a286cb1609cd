using System.Net.Sockets;

namespace RaftSim.Client;

/// <summary>
/// An HTTP handler whose connection pool can be replaced. Behind a load balancer, only a new connection reaches another server.
/// Thread-safe.
/// </summary>
/// <param name="create">Creates a handler with an empty pool.</param>
internal sealed class ReconnectingHandler(Func<HttpMessageHandler> create) : HttpMessageHandler
{
    private readonly Lock _gate = new();
    private HttpMessageInvoker? _current = new(create());
    private int _generation;

    /// <summary>Incremented each time the pool is replaced.</summary>
    public int Generation => Volatile.Read(ref _generation);

    /// <summary>
    /// Replaces the pool, unless it was already replaced after the given generation. In-flight requests complete.
    /// </summary>
    public void Reconnect(int generation)
    {
        lock (_gate)
        {
            if (generation == _generation && _current is not null)
            {
                _current.Dispose();
                _current = new(create());
                _generation = generation + 1;
            }
        }
    }

    /// <inheritdoc/>
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        Task<HttpResponseMessage> response;
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_current is null, this);
            response = _current.SendAsync(request, cancellationToken);
        }

        try
        {
            return await response.ConfigureAwait(false);
        }
        catch (SocketException e)
        {
            // SocketsHttpHandler reads a new connection's remote endpoint before it sends anything. If the server has already
            // reset the connection, as a dying one does, that exception is not wrapped like other connection errors.
            throw new HttpRequestException(HttpRequestError.ConnectionError, e.Message, e);
        }
    }

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        lock (_gate)
        {
            _current?.Dispose();
            _current = null;
        }

        base.Dispose(disposing);
    }
}
