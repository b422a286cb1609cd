using System.Net;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;

namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Passes requests to a DotNext server, each on a connection of its own.</summary>
internal sealed class MemoryListener(EndPoint address) : IConnectionListenerFactory, IConnectionListener
{
    private readonly Channel<ConnectionContext> _accepted = Channel.CreateUnbounded<ConnectionContext>();

    public EndPoint EndPoint => address;

    /// <summary>Lets the server read a stream to its end, and returns what it has responded.</summary>
    public async Task<byte[]> ServeAsync(Stream request)
    {
        await using MemoryStream response = new();
        MemoryConnection connection = new(request, response);
        await _accepted.Writer.WriteAsync(connection);
        await connection.Closed;
        return response.ToArray();
    }

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        new(this);

    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) =>
        await _accepted.Reader.ReadAsync(cancellationToken);

    public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => DisposeAsync();

    public ValueTask DisposeAsync()
    {
        _accepted.Writer.TryComplete();
        return ValueTask.CompletedTask;
    }
}
