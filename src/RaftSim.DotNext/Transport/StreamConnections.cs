using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using RaftSim.Runtime;

namespace RaftSim.DotNext;

/// <summary>
/// DotNext's connections over the transport of the server. Each begins with the identity of the data folder for which
/// it is meant, because a server with an emptied folder must not answer for its former self.
/// </summary>
/// <remarks>
/// A server that does not run at its configured address may be a copy, which must not get votes. It inverts the bits of
/// that identity, and adds its own and its address. Only a server that agrees that it has moved accepts it.
/// </remarks>
/// <param name="transport">Carries the streams.</param>
/// <param name="own">The data folder of this server.</param>
internal sealed class StreamConnections(IStreamTransport transport, DiskId own) : IConnectionFactory, IConnectionListenerFactory
{
    private const int DiskBytes = 16;
    private const byte Welcome = 1;

    private volatile Routes _routes = new([], default);

    /// <summary>How long an accepted connection may take to send its greeting.</summary>
    public TimeSpan GreetingTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Where the members are. Any thread may set this.</summary>
    public Routes Routes
    {
        get => _routes;
        set => _routes = value;
    }

    /// <inheritdoc/>
    public async ValueTask<ConnectionContext> ConnectAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        string name = MemberList.NameOf(endpoint);
        Routes routes = Routes;
        Route route = routes.Members.FirstOrDefault(one => string.Equals(one.Name, name, StringComparison.Ordinal))
            ?? throw new IOException($"the member {name} is not in the configuration");
        byte[] greeting = routes.MovedTo.IsNone
            ? BytesOf(route.Disk)
            : [.. BytesOf(Inverse(route.Disk)), .. BytesOf(own), .. HashOf(routes.MovedTo)];
        Stream stream = await transport.OpenStreamAsync(route.Address, cancellationToken).ConfigureAwait(false);
        try
        {
            await stream.WriteAsync(greeting, cancellationToken).ConfigureAwait(false);
            await stream.ReadExactlyAsync(greeting.AsMemory(0, 1), cancellationToken).ConfigureAwait(false);
            return new StreamConnection(stream);
        }
        catch
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <inheritdoc/>
    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        Listener listener = new(transport, endpoint);
        transport.TakeStreams(stream => _ = GreetAsync(stream, listener));
        return ValueTask.FromResult<IConnectionListener>(listener);
    }

    private static DiskId Inverse(DiskId disk) => new(~disk.High, ~disk.Low);

    private static byte[] HashOf(ServerAddress address) => SHA256.HashData(Encoding.UTF8.GetBytes(address.Value));

    private static byte[] BytesOf(DiskId disk)
    {
        byte[] bytes = new byte[DiskBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, disk.High);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(sizeof(ulong)), disk.Low);
        return bytes;
    }

    private async Task GreetAsync(Stream stream, Listener listener)
    {
        try
        {
            using CancellationTokenSource timeout = new(GreetingTimeout);
            if (await IsWelcomeAsync(stream, timeout.Token).ConfigureAwait(false))
            {
                await stream.WriteAsync(new[] { Welcome }, timeout.Token).ConfigureAwait(false);
                if (listener.TryAdd(new StreamConnection(stream)))
                {
                    return;
                }
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException)
        {
            // The other side will try again.
        }

        await stream.DisposeAsync().ConfigureAwait(false);
    }

    private async Task<bool> IsWelcomeAsync(Stream stream, CancellationToken token)
    {
        byte[] meant = new byte[DiskBytes];
        await stream.ReadExactlyAsync(meant, token).ConfigureAwait(false);
        if (!meant.SequenceEqual(BytesOf(Inverse(own))))
        {
            return meant.SequenceEqual(BytesOf(own));
        }

        byte[] caller = new byte[DiskBytes + SHA256.HashSizeInBytes];
        await stream.ReadExactlyAsync(caller, token).ConfigureAwait(false);
        return Routes.Members.Any(route => caller.SequenceEqual([.. BytesOf(route.Disk), .. HashOf(route.Address)]));
    }

    private sealed class Listener(IStreamTransport transport, EndPoint endPoint) : IConnectionListener
    {
        private readonly Channel<ConnectionContext> _connections = Channel.CreateUnbounded<ConnectionContext>();

        public EndPoint EndPoint { get; } = endPoint;

        public bool TryAdd(ConnectionContext connection) => _connections.Writer.TryWrite(connection);

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) =>
            await _connections.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(false)
            && _connections.Reader.TryRead(out ConnectionContext? connection)
                ? connection
                : null;

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
        {
            transport.TakeStreams(null);
            _connections.Writer.TryComplete();
            return ValueTask.CompletedTask;
        }

        public ValueTask DisposeAsync() => UnbindAsync();
    }
}

/// <summary>Where a member is.</summary>
/// <param name="Name">The name by which DotNext knows it.</param>
/// <param name="Disk">Its data folder.</param>
/// <param name="Address">The address from which it counts.</param>
internal sealed record Route(string Name, DiskId Disk, ServerAddress Address);

/// <summary>Where the servers are.</summary>
/// <param name="Members">The members, and the servers that are to become members.</param>
/// <param name="MovedTo">The address of this server if it is not the configured one; otherwise none.</param>
internal sealed record Routes(IReadOnlyList<Route> Members, ServerAddress MovedTo);

/// <summary>Uses a stream as a connection.</summary>
internal sealed class StreamConnection : ConnectionContext, IDuplexPipe
{
    private readonly Stream _stream;

    public StreamConnection(Stream stream)
    {
        _stream = stream;
        Input = PipeReader.Create(stream, new StreamPipeReaderOptions(leaveOpen: true));
        Output = PipeWriter.Create(stream, new StreamPipeWriterOptions(leaveOpen: true));
        Transport = this;
    }

    /// <inheritdoc/>
    public PipeReader Input { get; }

    /// <inheritdoc/>
    public PipeWriter Output { get; }

    /// <inheritdoc/>
    public override string ConnectionId { get; set; } = "";

    /// <inheritdoc/>
    public override IFeatureCollection Features { get; } = new FeatureCollection();

    /// <inheritdoc/>
    public override IDictionary<object, object?> Items { get; set; } = new Dictionary<object, object?>();

    /// <inheritdoc/>
    public override IDuplexPipe Transport { get; set; }

    /// <inheritdoc/>
    public override void Abort(ConnectionAbortedException abortReason) => _stream.Dispose();

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        await _stream.DisposeAsync().ConfigureAwait(false);
        await base.DisposeAsync().ConfigureAwait(false);
    }
}
