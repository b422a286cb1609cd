using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;

namespace RaftSim.DotNext;

/// <summary>A DotNext node that can also adopt a higher term from a non-member.</summary>
/// <param name="configuration">The configuration.</param>
internal sealed class TermAwareCluster(RaftCluster.NodeConfiguration configuration) : RaftCluster(configuration)
{
    // In lower election timeouts. Each node draws its timeout from 1 to 2.
    private const double FirstTimeoutMax = 1.35;

    /// <summary>
    /// Creates a node whose election timeout is in the lower part of its range. A voter refuses votes until its own timeout, so
    /// a failover takes the longest timeout in a majority. A node whose campaign fails draws again from the whole range, which
    /// a slow network needs to avoid split votes.
    /// </summary>
    public static TermAwareCluster WithShortTimeout(
        NodeConfiguration configuration, Func<NodeConfiguration, TermAwareCluster> create)
    {
        // The timeout cannot be set. A node that was never started holds no resources.
        TermAwareCluster node;
        do
        {
            node = create(configuration);
        }
        while (node.ElectionTimeout.TotalMilliseconds > configuration.LowerElectionTimeout * FirstTimeoutMax);
        return node;
    }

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
}
