using System.Text.Json;

namespace RaftSim.Cli.Commands.Restart;

/// <summary>The cluster at one moment, as its leader sees it.</summary>
/// <param name="Peers">The servers of the Raft configuration, ordered by name.</param>
internal sealed record ClusterLook(IReadOnlyList<ClusterPeer> Peers)
{
    /// <summary>The number of voters.</summary>
    public int Voters => Peers.Count(static peer => peer.Votes);

    /// <summary>The leader.</summary>
    public ClusterPeer Leader =>
        Peers.FirstOrDefault(static peer => peer.Leads) ?? throw new UsageException("the cluster has no leader");

    /// <summary>Reads the body of <c>/v1/operator/raft/configuration</c>.</summary>
    public static ClusterPeer[] PeersOf(JsonElement configuration) =>
    [
        .. configuration.GetProperty("Servers").EnumerateArray().Select(static peer => new ClusterPeer(
            $"{peer.GetProperty("Node")}", $"{peer.GetProperty("ID")}", $"{peer.GetProperty("Address")}",
            peer.GetProperty("Voter").GetBoolean(), peer.GetProperty(nameof(Leader)).GetBoolean())),
    ];

    /// <summary>Reads the body of <c>/v1/operator/autopilot/health</c>: the last index of each healthy server, by id.</summary>
    public static ILookup<string, ulong> HealthOf(JsonElement health)
    {
        // A new leader has no list for a moment.
        JsonElement list = health.GetProperty("Servers");
        JsonElement[] servers = list.ValueKind is JsonValueKind.Null ? [] : [.. list.EnumerateArray()];
        return servers.Where(static server => server.GetProperty("Healthy").GetBoolean()).ToLookup(
            static server => $"{server.GetProperty("ID")}",
            static server => server.GetProperty("LastIndex").GetUInt64(),
            StringComparer.Ordinal);
    }

    /// <summary>Joins the results of <see cref="PeersOf"/> and <see cref="HealthOf"/>.</summary>
    public static ClusterLook Of(ClusterPeer[] peers, ILookup<string, ulong> health) => new(
    [
        .. peers.Select(peer => peer with { IsHealthy = health.Contains(peer.Id), LastIndex = health[peer.Id].FirstOrDefault() })
            .OrderBy(static peer => peer.Node, StringComparer.Ordinal),
    ]);

    /// <summary>Returns the server that has described itself.</summary>
    public ClusterPeer PeerOf(ServerSelf self) =>
        Peers.FirstOrDefault(peer => string.Equals(peer.Id, self.Id, StringComparison.Ordinal))
            ?? throw new UsageException($"{self.Name} is not in the Raft configuration");

    /// <summary>Returns a server by its member name, which stays the same if it returns with an empty folder.</summary>
    public ClusterPeer Named(string node) =>
        Peers.FirstOrDefault(peer => string.Equals(peer.Node, node, StringComparison.Ordinal))
            ?? throw new UsageException($"{node} is not in the Raft configuration");
}

/// <summary>A server of the Raft configuration.</summary>
/// <param name="Node">Its member name, with the region.</param>
/// <param name="Id">Its id.</param>
/// <param name="Address">Its Raft address.</param>
/// <param name="Votes">Whether it has a vote.</param>
/// <param name="Leads">Whether it is the leader.</param>
internal sealed record ClusterPeer(string Node, string Id, string Address, bool Votes, bool Leads)
{
    /// <summary>Whether the latest health check has found it healthy.</summary>
    public bool IsHealthy { get; init; }

    /// <summary>The index of its last entry at that check, if it was healthy.</summary>
    public ulong LastIndex { get; init; }
}
