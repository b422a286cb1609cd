using RaftSim.Raft;

namespace RaftSim.DotNext;

/// <summary>
/// The latest configuration delivered to the server, and the data still needed from earlier ones. Used only by the server loop.
/// </summary>
/// <param name="localDisk">The id of this server's data directory.</param>
internal sealed class CommittedConfiguration(DiskId localDisk)
{
    // The servers of all configurations so far, by name. An earlier release removed a server from the configuration first, so a
    // server that is no longer configured may still be a DotNext member.
    private readonly Dictionary<string, ConfiguredServer> _servers = new(StringComparer.Ordinal);

    /// <summary>The index of the initial configuration. Every configuration in the log has a higher one.</summary>
    public static LogIndex FirstIndex => new(1);

    /// <summary>The configuration.</summary>
    public NamedConfiguration Current { get; private set; } = NamedConfiguration.Empty;

    /// <summary>The index of its entry.</summary>
    public LogIndex Index { get; private set; }

    /// <summary>Whether it comes from the log, as opposed to being the initial configuration.</summary>
    public bool IsReplicated => Index > FirstIndex;

    /// <summary>The name of this server in the latest configuration that contains it, unless another one has it now.</summary>
    public string? LocalName { get; private set; }

    /// <summary>Applies the next committed configuration.</summary>
    public void Adopt(LogIndex index, ReadOnlyMemory<byte> payload)
    {
        Current = NamedConfiguration.Decode(payload);
        Index = index;
        if (Current.NameOf(localDisk) is { } configured)
        {
            LocalName = configured;
        }
        else if (!Current.Find(LocalName).Id.IsNone)
        {
            LocalName = null;
        }

        foreach ((string name, ConfiguredServer server) in Current.Servers)
        {
            _servers[name] = server;
        }
    }

    /// <summary>Builds the routing table for the configured servers and DotNext's members.</summary>
    /// <param name="members">The names of the members.</param>
    /// <param name="addressOf">Resolves the address accepted for a configured server, as with the built-in engine.</param>
    /// <param name="localAddress">The address at which this server runs.</param>
    public Routes RoutesTo(
        IEnumerable<string> members, Func<ConfiguredServer, ServerAddress> addressOf, ServerAddress localAddress)
    {
        List<Route> routes = [];
        foreach (string name in Current.Names.Union(members, StringComparer.Ordinal))
        {
            if (_servers.TryGetValue(name, out ConfiguredServer server))
            {
                ServerAddress address = Current.NameOf(server.Disk) is null ? server.Address : addressOf(server);
                routes.Add(new(name, server.Disk, address, server.AddedAt));
            }
        }

        bool hasMoved = LocalName is not null && !_servers[LocalName].Address.IsSameAs(localAddress);
        return new(routes, hasMoved ? localAddress : default);
    }
}
