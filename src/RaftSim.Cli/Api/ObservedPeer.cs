using RaftSim.Client;
using RaftSim.Server;

namespace RaftSim.Cli.Api;

/// <summary>What the responses of a cluster say about one server of its Raft configuration.</summary>
/// <param name="Peer">Its entry in the configuration. The id is empty if only its address could be read.</param>
/// <param name="Label">The identifiers by which an operator can refer to it.</param>
/// <param name="Member">Its entry in the member list, if any.</param>
/// <param name="Health">Its entry in the health report, if any.</param>
internal sealed record ObservedPeer(RaftPeer Peer, ServerLabel Label, ClusterMember? Member, PeerHealth? Health);
