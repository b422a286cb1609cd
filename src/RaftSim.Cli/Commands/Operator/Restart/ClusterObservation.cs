using RaftSim.Cli.Api;
using RaftSim.Client;

namespace RaftSim.Cli.Commands.Restart;

/// <summary>The result of one poll of the cluster, from the leader's point of view.</summary>
internal sealed class ClusterObservation(ClusterResponses responses)
{
    private readonly ObservedPeer[] _peers =
        [.. responses.JoinPeers().OrderBy(static one => one.Peer.Name, StringComparer.Ordinal)];

    /// <summary>The servers of the Raft configuration, ordered by name.</summary>
    public IReadOnlyList<RaftPeer> Peers => Array.ConvertAll(_peers, static one => one.Peer);

    /// <summary>The number of voters.</summary>
    public int Voters => Peers.Count(static peer => peer.IsVoter);

    /// <summary>The leader.</summary>
    public RaftPeer Leader =>
        Peers.FirstOrDefault(static peer => peer.IsLeader) ?? throw new UsageException("the cluster has no leader");

    /// <summary>The index of the leader's last entry at the latest health check.</summary>
    public ulong LastIndex => _peers.First(one => one.Peer == Leader).Health?.LastIndex ?? 0;

    /// <summary>The first server that the health report lists as neither healthy, nor alive and diverged, if any.</summary>
    public RaftPeer? Unhealthy => _peers.FirstOrDefault(static one =>
        one.Health is not ({ IsHealthy: true } or { Status: "alive", Divergence.Length: > 0 }))?.Peer;

    /// <summary>The servers whose state is reported as different.</summary>
    public RaftPeer[] Diverged => [.. from one in _peers where one.Health is { Divergence.Length: > 0 } select one.Peer];

    /// <summary>Returns the Raft peer with the id that a server reported for itself.</summary>
    public RaftPeer PeerOf(AgentInfo self) =>
        Peers.FirstOrDefault(peer => string.Equals(peer.Id, self.Id, StringComparison.Ordinal))
            ?? throw new UsageException($"{self.Name} is not in the Raft configuration");

    /// <summary>Finds a peer by its member name, which is stable even if it rejoins with an empty data directory.</summary>
    public RaftPeer ByName(string node) =>
        Peers.FirstOrDefault(peer => string.Equals(peer.Name, node, StringComparison.Ordinal))
            ?? throw new UsageException($"{node} is not in the Raft configuration");
}
