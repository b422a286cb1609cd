using RaftSim.Client;

namespace RaftSim.Cli.Commands.Restart;

/// <summary>The result of one poll of the cluster, from the leader's point of view.</summary>
/// <param name="Peers">The servers of the Raft configuration, ordered by name.</param>
/// <param name="Health">Their health.</param>
internal sealed record ClusterObservation(IReadOnlyList<RaftPeer> Peers, ClusterHealth Health)
{
    /// <summary>The number of voters.</summary>
    public int Voters => Peers.Count(static peer => peer.IsVoter);

    /// <summary>The leader.</summary>
    public RaftPeer Leader =>
        Peers.FirstOrDefault(static peer => peer.IsLeader) ?? throw new UsageException("the cluster has no leader");

    /// <summary>The index of the leader's last entry at the latest health check.</summary>
    public ulong LastIndex => Health.Of(Leader.Id)?.LastIndex ?? 0;

    /// <summary>The first server that the health report does not list as healthy, if any.</summary>
    public RaftPeer? Unhealthy => Peers.FirstOrDefault(peer => Health.Of(peer.Id) is not { IsHealthy: true });

    /// <summary>Returns the Raft peer with the id that a server reported for itself.</summary>
    public RaftPeer PeerOf(AgentInfo self) =>
        Peers.FirstOrDefault(peer => string.Equals(peer.Id, self.Id, StringComparison.Ordinal))
            ?? throw new UsageException($"{self.Name} is not in the Raft configuration");

    /// <summary>Finds a peer by its member name, which is stable even if it rejoins with an empty data directory.</summary>
    public RaftPeer ByName(string node) =>
        Peers.FirstOrDefault(peer => string.Equals(peer.Name, node, StringComparison.Ordinal))
            ?? throw new UsageException($"{node} is not in the Raft configuration");
}
