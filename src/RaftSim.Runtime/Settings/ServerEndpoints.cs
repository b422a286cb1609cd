using System.Net;
using System.Net.Sockets;
using RaftSim.Server;

namespace RaftSim.Runtime;

/// <summary>A server's bind endpoint and advertised address.</summary>
/// <param name="Listen">The bind endpoint of its TCP transport.</param>
/// <param name="Address">Its advertised Raft address; none if that is the bound endpoint.</param>
internal readonly record struct ServerEndpoints(IPEndPoint Listen, ServerAddress Address)
{
    private static readonly IPEndPoint _unset = new(IPAddress.Loopback, 0);

    /// <summary>Resolves both from the options. Unset values default to the server's entry in the initial peers.</summary>
    public static ServerEndpoints Of(RaftServerOptions options)
    {
        ServerEndpoints configured = new(options.Bind, options.Address);
        ListedPeer entry = options.Peers.FirstOrDefault(peer => HasName(peer, options.Name));
        if (!UsesTcp(options) || TcpAddress.Parse(entry.Address) is not { } peerAddress)
        {
            return configured;
        }

        bool isHostName = !IPAddress.TryParse(peerAddress.Host, out IPAddress? ip);
        if (options.Bind.Equals(_unset))
        {
            IPEndPoint listen = new(ip ?? ListenAddressFor(peerAddress), peerAddress.Port);
            return new(listen, options.Address.IsNone ? entry.Address : options.Address);
        }

        if (!options.Address.IsNone)
        {
            return configured;
        }

        // A peer entry whose IP address differs from the bind address is more likely a typo.
        bool isWildcard = options.Bind.Address.Equals(IPAddress.Any) || options.Bind.Address.Equals(IPAddress.IPv6Any);
        return isWildcard || isHostName ? configured with { Address = entry.Address } : configured;
    }

    /// <summary>
    /// Returns an error if neither the settings nor the initial peers give an address; otherwise <see langword="null"/>.
    /// </summary>
    public static string? Validate(RaftServerOptions options)
    {
        bool isMissing = UsesTcp(options) && options.Bind.Equals(_unset)
            && options is { Address.IsNone: true, Name.Length: > 0, Peers.Count: > 0 }
            && !options.Peers.Any(peer => HasName(peer, options.Name));
        IEnumerable<string> peers = options.Peers.Select(
            peer => string.IsNullOrEmpty(peer.Name) ? peer.Address.ToString() : $"{peer.Name}={peer.Address}");
        return isMissing
            ? $"Peers \"{string.Join(", ", peers)}\": must include this server, {options.Name}=HOST:PORT, unless Bind is set"
            : null;
    }

    /// <summary>Returns why other servers cannot reach one whose <see cref="RaftServerOptions.Bind"/> has its default.</summary>
    public static IEnumerable<string> Warnings(RaftServerOptions options)
    {
        (IPEndPoint listen, ServerAddress address) = Of(options);
        if (!UsesTcp(options) || !listen.Equals(options.DefaultBind))
        {
            return [];
        }

        return TcpAddress.Parse(address) is { IsLoopback: false } advertised
            ? [$"it advertises {address}, but listens only on {listen.Address}, which other machines cannot reach. "
                + $"Set {SettingNames.Bind} to an IP address of this machine, with the port {advertised.Port}"]
            : [];
    }

    /// <summary>Whether a server that joins a cluster would get a port from the system, although nobody asked for that.</summary>
    public static bool JoinsWithoutPort(RaftServerOptions options) =>
        options.HasInitialBind && (options.Join.Count > 0 || options.WaitToJoin) && HasRandomPort(options);

    /// <summary>Whether the system chooses the server's port.</summary>
    public static bool HasRandomPort(RaftServerOptions options) => UsesTcp(options) && options.ToTcpOptions().Listen.Port == 0;

    private static bool HasName(ListedPeer peer, string name) =>
        !string.IsNullOrEmpty(name) && string.Equals(peer.Name, name, StringComparison.Ordinal);

    private static bool UsesTcp(RaftServerOptions options) => options is { Transport: null, Bind: not null };

    // A host name's addresses may change, and the host itself may not know them. So bind to all interfaces, as ASP.NET Core does.
    private static IPAddress ListenAddressFor(TcpAddress address)
    {
        if (address.IsLoopback)
        {
            return IPAddress.Loopback;
        }

        return Socket.OSSupportsIPv6 ? IPAddress.IPv6Any : IPAddress.Any;
    }
}
