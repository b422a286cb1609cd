using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>The member names of servers, <c>node.region</c>, as autopilot and the API show them.</summary>
/// <param name="options">The settings of this server: its own name and those of the initial peers.</param>
/// <param name="members">The servers heard from.</param>
internal sealed class NodeNames(ServerOptions options, MemberTable members)
{
    /// <summary>This server's own name.</summary>
    public string Own { get; } = $"{options.Name}.{options.Region}";

    /// <summary>The latest Raft configuration, which contains the names of servers that joined by request.</summary>
    internal Configuration Configuration { get; set; } = Configuration.Empty;

    /// <summary>The member list received from leaders.</summary>
    internal Roster? Roster { get; init; }

    /// <summary>
    /// Returns the name of the server at an address: the one that it announced to this server or to a leader, otherwise the one
    /// in the initial peer list or the one that it joined with; empty if no name is known.
    /// </summary>
    public string At(ServerAddress address)
    {
        if (address.IsSameAs(options.Address))
        {
            return Own;
        }

        if (members.FindLatest(address)?.Announcement is { } announced)
        {
            return announced.MemberName;
        }

        ConfiguredServer configured = default;
        foreach (ConfiguredServer server in Configuration.Servers)
        {
            if (server.Address == address)
            {
                configured = server;
            }
        }

        return NameInRoster(configured.Id) ?? NameInPeerList(address) ?? configured.JoinedAs ?? "";
    }

    /// <summary>Returns the name that the initial peer list has at an address. The list may be out of date.</summary>
    internal string? NameInPeerList(ServerAddress address)
    {
        foreach (ListedPeer peer in options.Peers)
        {
            if (peer.Address.IsSameAs(address) && peer.Name.Length > 0)
            {
                return $"{peer.Name}.{options.Region}";
            }
        }

        return null;
    }

    /// <summary>Returns the name of another server, wherever it runs; empty if it is not known.</summary>
    internal string Of(in ConfiguredServer server) =>
        members.FindOriginal(server.Id, server.Disk, server.Address)?.Announcement?.MemberName
        ?? NameInRoster(server.Id) ?? server.JoinedAs;

    // An entry without a version does not come from an announcement, so its name is only the leader's guess.
    private string? NameInRoster(ServerId id) => Roster?.Find(id)?.Member is { Version.Length: > 0 } member ? member.Node : null;
}
