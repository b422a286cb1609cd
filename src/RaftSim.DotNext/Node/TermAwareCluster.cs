using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;

namespace RaftSim.DotNext;

/// <summary>DotNext's node, which can also learn a higher term from a server that is no member.</summary>
/// <param name="configuration">The configuration.</param>
internal sealed class TermAwareCluster(RaftCluster.NodeConfiguration configuration) : RaftCluster(configuration)
{
    /// <summary>Adopts a term and steps down, unless the node has a higher one (dissertation §3.3).</summary>
    public async Task ObserveTermAsync(long term, CancellationToken token)
    {
        // DotNext changes its term safely only for a request. It rejects one with an unknown version after that, and before it
        // looks at its log.
        LogEntryProducer<EmptyLogEntry> none = new();
        await using (none.ConfigureAwait(false))
        {
            await AppendEntriesAsync(default, term, none, 0, 0, 0, stateVersion: int.MaxValue, token).ConfigureAwait(false);
        }
    }
}
