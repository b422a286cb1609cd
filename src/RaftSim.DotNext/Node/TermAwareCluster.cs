using System.Net;
using DotNext.IO.Log;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;

namespace RaftSim.DotNext;

/// <summary>A DotNext node that can also adopt a higher term from outside its own requests.</summary>
/// <param name="configuration">The configuration.</param>
internal sealed class TermAwareCluster(RaftCluster.NodeConfiguration configuration) : RaftCluster(configuration)
{
    // Enough to come within about 2 % of any timeout.
    private const int Draws = 50;

    /// <summary>Detects a campaign that a removal has broken.</summary>
    public CampaignMonitor Campaign { get; } = new();

    /// <summary>Whether this node leads, and has committed an entry. Throws if it has failed for good.</summary>
    public bool HasLeadership => !Campaign.ReadToken(this, static node => node.LeadershipToken).IsCancellationRequested;

    /// <summary>DotNext's <c>ConsensusToken</c>, which is cancelled if a pre-vote has failed, instead of throwing.</summary>
    public CancellationToken ConsensusOrCancelled => Campaign.ReadToken(this, static node => node.ConsensusToken);

    /// <summary>
    /// Creates a node with about this election timeout. DotNext picks each node's timeout at random, so this creates several
    /// and keeps the closest. The others are never started, and hold no resources.
    /// </summary>
    public static TermAwareCluster WithTimeoutNear(TimeSpan timeout, Func<TermAwareCluster> create) =>
        Enumerable.Range(0, Draws).Select(_ => create()).MinBy(node => (node.ElectionTimeout - timeout).Duration())!;

    /// <summary>
    /// Begins a round of replication if this node leads, as for a follower that asks with an old commit index. Unlike
    /// <c>ForceReplicationAsync</c>, that completes at once, and wakes no thread when the round ends.
    /// </summary>
    public void RequestRound() => _ = SynchronizeAsync(commitIndex: -1, CancellationToken.None).AsTask();

    /// <summary>
    /// Sends a request without effect to a member that may be connected. DotNext keeps a connection until a request fails, so a
    /// pre-vote would otherwise be lost on the idle connection to a member that has restarted.
    /// </summary>
    public async Task CheckConnectionAsync(EndPoint endPoint)
    {
        RaftClusterMember? member = Members.FirstOrDefault(member => member.EndPoint.Equals(endPoint));
        if (member is { Status: ClusterMemberStatus.Available })
        {
            // Only a stop may cancel this, because DotNext then closes the connection, even if another request is using it.
            await member.GetMetadataAsync(refresh: true, LifecycleToken).ConfigureAwait(false);
        }
    }

    /// <summary>Steps down if this node leads. The public method of DotNext would also depose another leader.</summary>
    public Task<bool> ResignIfLeaderAsync(CancellationToken token) => ResignAsync(token).AsTask();

    /// <summary>Adopts a term and steps down, unless the node has a higher one (dissertation §3.3).</summary>
    public async Task ObserveTermAsync(long term, CancellationToken token)
    {
        // DotNext updates its term safely only while handling a request, so this fakes one. Its unknown state version makes
        // DotNext reject it after the term update and before it accesses the log.
        LogEntryProducer<EmptyLogEntry> empty = new();
        await using (empty.ConfigureAwait(false))
        {
            await AppendEntriesAsync(default, term, empty, 0, 0, 0, stateVersion: int.MaxValue, token).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Adopts a higher term, unless the node has heard from a leader within its election timeout. After
    /// <see cref="ObserveTermAsync"/>, it would refuse votes for that long.
    /// </summary>
    public async Task ObserveTermIfLeaderlessAsync(long term, CancellationToken token)
    {
        // DotNext takes vote requests only from members. It refuses this one for its state version, after the term update.
        ClusterMemberId member = ClusterMemberId.FromEndPoint(Members.First().EndPoint);
        await VoteAsync(member, term, 0, 0, stateVersion: int.MaxValue, token).ConfigureAwait(false);
    }
}
