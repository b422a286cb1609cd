using RaftSim.Server;

namespace RaftSim.Runtime;

// Flushes batched commands and deferred queries to the server from the thread pool. PendingCalls decides when.
public sealed partial class ServerHost
{
    private const int FullBatchSize = 64;

    private bool _isBatchScheduled;
    private bool _areQueriesScheduled;

    /// <summary>The maximum delay, after which the server thread takes batched commands and deferred inputs itself.</summary>
    internal Duration BatchDelayMax { private get; set; } = InputQueue.BatchDelayMax;

    /// <summary>The number of commands in the pending batch.</summary>
    internal int BatchedCount => _inbox.BatchedCount;

    private bool MayRunInline => _options.Engine is null or { RunsInline: true };

    // Batching needs the system clock: a custom TimeProvider may never reach the batch deadline.
    private bool MayBatch => MayRunInline && _clock.IsSystem;

    // Reads without locks. A stale result only makes a batch smaller, or delays it until the inbox's batch deadline.
    private bool IsBatchDue => _calls.IsBatchDue(_inbox.BatchedCount);

    // The flush goes to the back of the thread pool's global queue. Clients that just received replies, and requests that the web
    // server just read, run first and can still join the batch.
    private void ScheduleBatchIfDue()
    {
        if (IsBatchDue && !Interlocked.Exchange(ref _isBatchScheduled, true))
        {
            ThreadPool.UnsafeQueueUserWorkItem(static host => host.HandleBatch(), this, preferLocal: false);
        }
    }

    private void HandleBatch()
    {
        Interlocked.Exchange(ref _isBatchScheduled, false);
        if (IsBatchDue)
        {
            _inbox.ReleaseBatch();
            HandleInline();
        }
    }

    private void ScheduleQueries()
    {
        if (!Interlocked.Exchange(ref _areQueriesScheduled, true))
        {
            ThreadPool.UnsafeQueueUserWorkItem(static host => host.HandleQueries(), this, preferLocal: false);
        }
    }

    private void HandleQueries()
    {
        Interlocked.Exchange(ref _areQueriesScheduled, false);
        _inbox.EndDeferral();
        HandleInline();
    }
}
