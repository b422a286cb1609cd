namespace RaftSim.Runtime;

// Decides when the commands that the inbox holds back go to the server. Each batch costs a message and a sync on every server,
// whatever its size. So commands gather while earlier ones are under way, as bytes do in Nagle's algorithm (RFC 896).
// Queries cost no sync, so they gather only while the thread pool runs the callers before them.
public sealed partial class ServerHost
{
    // A batch of this size is worth its syncs, so it does not wait for the one before.
    private const int FullBatch = 64;

    // The number of callers that wait for a command, held back or under way. It is changed together with _calls.
    private int _commands;
    private bool _isBatchScheduled;
    private bool _areQueriesScheduled;

    /// <summary>The time after which the server's own thread takes held commands and deferred inputs.</summary>
    internal Duration HoldMax { private get; set; } = Duration.Milliseconds(2);

    /// <summary>The number of commands that are held back.</summary>
    internal int HeldCount => _inbox.HeldCount;

    // Another clock than the system's may never reach the limit.
    private bool MayGather => _options.Engine is null && _time == TimeProvider.System;

    // Work that waits for the thread pool may be further callers.
    private bool HoldsCommands => _handlesAnywhere && MayGather && (_commands > 0 || ThreadPool.PendingWorkItemCount > 0);

    private bool DefersQueries => _handlesAnywhere && MayGather && (_calls.Count > _waits || ThreadPool.PendingWorkItemCount > 0);

    // Reads without locks. A wrong result only makes a batch smaller, or leaves it to the time limit of the inbox.
    private bool IsBatchDue =>
        _inbox.HeldCount is > 0 and int held && held >= Math.Min(Volatile.Read(ref _commands), FullBatch);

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
