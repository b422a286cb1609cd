namespace RaftSim.Http;

/// <summary>
/// Shares the thread pool between clients and Raft. Kestrel keeps a thread for as long as a connection has input, and queues work
/// for any number of connections. Either delays the heartbeats that need the pool, and all other requests.
/// </summary>
internal static class FairScheduling
{
    // Limits the clients in the pool's queue, and so the wait of other work. It does not limit those that are running, because a
    // handler may block.
    private static readonly SemaphoreSlim _queueSlots = new(4 * Environment.ProcessorCount);

    /// <summary>Lets the work that waits for the thread pool run first. Completes synchronously if there is none.</summary>
    public static async Task YieldAsync()
    {
        if (ThreadPool.PendingWorkItemCount == 0)
        {
            return;
        }

        await _queueSlots.WaitAsync().ConfigureAwait(false);
        await Task.Yield();
        _queueSlots.Release();
    }
}
