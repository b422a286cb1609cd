using DotNext.Net.Cluster.Consensus.Raft;

namespace RaftSim.DotNext;

internal static class RaftClusterExtensions
{
    /// <summary>Disposes a node, and observes the tasks that this faults. They would raise UnobservedTaskException.</summary>
    public static async Task DisposeAndObserveAsync(this RaftCluster node)
    {
        await node.DisposeAsync().ConfigureAwait(false);

        // All of them have completed, so nothing needs to wait.
        _ = node.Readiness.Exception;
        _ = node.WaitForLeaderAsync(Timeout.InfiniteTimeSpan).Exception;
        _ = node.WaitForLeadershipAsync().Exception;
    }
}
