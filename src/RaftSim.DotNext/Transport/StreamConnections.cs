using System.Net;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Connections;
using RaftSim.Runtime;
using static RaftSim.DotNext.Introduction;

namespace RaftSim.DotNext;

/// <summary>
/// Carries DotNext's connections over the server's transport. Each starts with a handshake that names the target's data
/// directory id, because a server whose directory was wiped must not respond under its former identity.
/// </summary>
/// <remarks>
/// A server that is not running at its configured address may be a clone, which must not receive votes. It sends the target id
/// with its bits inverted, followed by its own id and a hash of its address. Only a peer that has accepted the address change
/// accepts the connection. A clone may also run at the configured address, and an address may change while a connection is open.
/// So the client follows the acknowledgement with its <see cref="Introduction"/>, by which each request for a vote is checked.
/// </remarks>
/// <param name="transport">Carries the streams.</param>
/// <param name="localDisk">The id of this server's data directory.</param>
/// <param name="timeouts">The timeouts.</param>
internal sealed class StreamConnections(IStreamTransport transport, DiskId localDisk, RpcTimeouts timeouts)
    : IConnectionFactory, IConnectionListenerFactory, IDisposable
{
    // Release 0.14.0 acknowledges with 1, and as a client it ignores the value and sends no introduction.
    private const byte AckWithIntroduction = 2;

    // DotNext's types of requests.
    private const byte Vote = 1, PreVote = 7;

    private readonly BackgroundDialer<(Route Route, ServerAddress MovedTo)> _dialer = new(timeouts.Connect);
    private volatile Routes _routes = new([], default);
    private volatile IReadOnlyList<DiskId> _silent = [];

    /// <summary>The timeouts.</summary>
    public RpcTimeouts Timeouts => timeouts;

    /// <summary>Returns whether a route leads to the server for which its name stands. The routing table may be older.</summary>
    public Func<Route, bool> IsConfirmed { get; init; } = static _ => true;

    /// <summary>The routing table. Any thread may set this.</summary>
    public Routes Routes
    {
        get => _routes;
        set => _routes = value;
    }

    /// <summary>The <see cref="SilentMembers"/>, to which new requests fail at once. Any thread may set this.</summary>
    public IReadOnlyList<DiskId> Silent
    {
        get => _silent;
        set => _silent = value;
    }

    /// <inheritdoc/>
    public async ValueTask<ConnectionContext> ConnectAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        string name = MemberList.NameOf(endpoint);
        Routes routes = Routes;
        Route route = routes.Find(name) ?? throw new IOException($"the member {name} is not in the configuration");
        RequireCurrent(route);
        if (Silent.Contains(route.Disk))
        {
            // It may only be distant, and the next campaign may need it.
            _dialer.ConnectInBackground((route, routes.MovedTo), Dial);
            throw SilenceOf(route);
        }

        Stream stream = await _dialer.ConnectAsync((route, routes.MovedTo), Dial, cancellationToken).ConfigureAwait(false);
        return new StreamConnection(new(stream, timeouts, isClient: true) { BeforeWrite = () => RequireUsable(route) });

        Task<Stream> Dial(CancellationToken token) => DialAsync(route, routes, token);
    }

    /// <inheritdoc/>
    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        new ConnectionListener(Listen).BindAsync(endpoint, cancellationToken);

    /// <inheritdoc/>
    public void Dispose() => _dialer.Dispose();

    private static DiskId Inverse(DiskId disk) => new(~disk.High, ~disk.Low);

    private static IOException SilenceOf(Route route) => new($"the member {route.Name} does not respond to heartbeats");

    private void RequireUsable(Route route)
    {
        RequireCurrent(route);
        if (Silent.Contains(route.Disk))
        {
            throw SilenceOf(route);
        }
    }

    // DotNext keeps a connection for as long as its name is a member, even if it has skipped a list without that name. After
    // a move, the process at the former address is a clone.
    private void RequireCurrent(Route route)
    {
        bool isReplaced = Routes.Find(route.Name) is { } current
            && (current.Disk != route.Disk || !current.Address.IsSameAs(route.Address));
        if (isReplaced || !IsConfirmed(route))
        {
            throw new IOException($"the member {route.Name} may be another server than the configuration says");
        }
    }

    private async Task<Stream> DialAsync(Route route, Routes routes, CancellationToken token)
    {
        byte[] handshake = routes.MovedTo.IsNone
            ? BytesOf(route.Disk)
            : [.. BytesOf(Inverse(route.Disk)), .. BytesOf(localDisk), .. HashOf(routes.MovedTo)];
        Stream stream = await transport.OpenStreamAsync(route.Address, token).ConfigureAwait(false);
        try
        {
            await stream.WriteAsync(handshake, token).ConfigureAwait(false);
            await stream.ReadExactlyAsync(handshake.AsMemory(0, 1), token).ConfigureAwait(false);
            if (handshake[0] == AckWithIntroduction)
            {
                await stream.WriteAsync(Introduction.Of(localDisk, routes).Encode(), token).ConfigureAwait(false);
            }

            return stream;
        }
        catch
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private void Listen(ConnectionListener? listener)
    {
        if (listener is null)
        {
            transport.TakeStreams(null);
            return;
        }

        transport.TakeStreams(stream => _ = AcceptHandshakeAsync(stream, listener));
    }

    private async Task AcceptHandshakeAsync(Stream stream, ConnectionListener listener)
    {
        try
        {
            using CancellationTokenSource timeout = new(timeouts.Connect);
            if (await ValidateHandshakeAsync(stream, timeout.Token).ConfigureAwait(false))
            {
                await stream.WriteAsync(new[] { AckWithIntroduction }, timeout.Token).ConfigureAwait(false);

                // A client without an introduction may keep its connection unused for twice its own timeout.
                timeout.CancelAfter(timeouts.Connect * 3);
                if (listener.TryAdd(await ReadIntroductionAsync(stream, timeout.Token).ConfigureAwait(false)))
                {
                    return;
                }
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException)
        {
            // The other side will retry.
        }

        await stream.DisposeAsync().ConfigureAwait(false);
    }

    private async Task<StreamConnection> ReadIntroductionAsync(Stream stream, CancellationToken token)
    {
        byte[] first = new byte[1];
        await stream.ReadExactlyAsync(first, token).ConfigureAwait(false);
        if (first[0] != Marker)
        {
            return new(new(stream, timeouts, isClient: false) { Unread = first[0] });
        }

        Introduction client = await Introduction.ReadAsync(stream, token).ConfigureAwait(false);
        return new(new(stream, timeouts, isClient: false), beforeRequest: type =>
        {
            if (type is Vote or PreVote && !client.MayCampaign(Routes))
            {
                throw new ConnectionResetException("the candidate does not run at its effective address");
            }
        });
    }

    private async Task<bool> ValidateHandshakeAsync(Stream stream, CancellationToken token)
    {
        byte[] target = new byte[DiskBytes];
        await stream.ReadExactlyAsync(target, token).ConfigureAwait(false);
        if (target.SequenceEqual(BytesOf(localDisk)))
        {
            return true;
        }

        bool isFromMovedServer = target.SequenceEqual(BytesOf(Inverse(localDisk)));
        if (!isFromMovedServer)
        {
            return false;
        }

        byte[] client = new byte[DiskBytes + SHA256.HashSizeInBytes];
        await stream.ReadExactlyAsync(client, token).ConfigureAwait(false);
        return Routes.Members.Any(route => client.SequenceEqual([.. BytesOf(route.Disk), .. HashOf(route.Address)]));
    }
}

/// <summary>The route to a member.</summary>
/// <param name="Name">The name by which DotNext knows it.</param>
/// <param name="Disk">The id of its data directory.</param>
/// <param name="Address">The address accepted for it.</param>
/// <param name="AddedAt">The index of its entry in the configuration.</param>
internal sealed record Route(string Name, DiskId Disk, ServerAddress Address, LogIndex AddedAt = default);

/// <summary>The routing table for all servers.</summary>
/// <param name="Members">The members and the non-voters.</param>
/// <param name="MovedTo">The address of this server if it is not the configured one; otherwise none.</param>
internal sealed record Routes(IReadOnlyList<Route> Members, ServerAddress MovedTo)
{
    /// <summary>Returns the route for a name; <see langword="null"/> if there is none.</summary>
    public Route? Find(string name) => Members.FirstOrDefault(route => string.Equals(route.Name, name, StringComparison.Ordinal));
}
