using RaftSim.Client;

namespace RaftSim.Cli.Commands.Restart;

/// <summary>The cluster at one moment, as its leader sees it.</summary>
/// <param name="Peers">The servers of the Raft configuration, ordered by name.</param>
/// <param name="Health">Their health.</param>
internal sealed record ClusterLook(IReadOnlyList<RaftPeer> Peers, ClusterHealth Health)
{
    /// <summary>The number of voters.</summary>
    public int Voters => Peers.Count(static peer => peer.IsVoter);

    /// <summary>The leader.</summary>
    public RaftPeer Leader =>
        Peers.FirstOrDefault(static peer => peer.IsLeader) ?? throw new UsageException("the cluster has no leader");

    /// <summary>The index of the leader's last entry at the latest health check.</summary>
    public ulong LastIndex => Health.Of(Leader.Id)?.LastIndex ?? 0;

    /// <summary>A server that this check has not found healthy, if there is one.</summary>
    public RaftPeer? Unhealthy => Peers.FirstOrDefault(peer => Health.Of(peer.Id) is not { IsHealthy: true });

    /// <summary>Returns the server that has described itself.</summary>
    public RaftPeer PeerOf(ServerSelf self) =>
        Peers.FirstOrDefault(peer => string.Equals(peer.Id, self.Id, StringComparison.Ordinal))
            ?? throw new UsageException($"{self.Name} is not in the Raft configuration");

    /// <summary>Returns a server by its member name, which stays the same if it returns with an empty folder.</summary>
    public RaftPeer Named(string node) =>
        Peers.FirstOrDefault(peer => string.Equals(peer.Name, node, StringComparison.Ordinal))
            ?? throw new UsageException($"{node} is not in the Raft configuration");
}
