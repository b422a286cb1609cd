using RaftSim.Server;

namespace RaftSim.Runtime;

// Lets the thread pool pass held commands and deferred queries to the server. OpenCalls decides when they are due.
public sealed partial class ServerHost
{
    private const int FullBatch = 64;

    private bool _isBatchScheduled;
    private bool _areQueriesScheduled;

    /// <summary>The time after which the server's own thread takes held commands and deferred inputs.</summary>
    internal Duration HoldMax { private get; set; } = InputQueue.HoldMax;

    /// <summary>The number of commands that are held back.</summary>
    internal int HeldCount => _inbox.HeldCount;

    // Another clock than the system's may never reach the limit.
    private bool MayGather => _options.Engine is null && _clock.IsSystem;

    // Reads without locks. A wrong result only makes a batch smaller, or leaves it to the time limit of the inbox.
    private bool IsBatchDue => _calls.IsBatchDue(_inbox.HeldCount);

    // The batch goes to the end of the thread pool's queue. Callers that have just got their answers, and requests that a web
    // server has just read, come before it there and can still join it.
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
            _inbox.Release();
            HandleHere();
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
        HandleHere();
    }
}
