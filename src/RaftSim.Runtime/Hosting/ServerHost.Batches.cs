namespace RaftSim.Runtime;

// Decides when the commands that the inbox holds back go to the server. Each batch costs a message and a sync on every server,
// whatever its size. So commands gather while earlier ones are under way, as bytes do in Nagle's algorithm (RFC 896).
public sealed partial class ServerHost
{
    // A batch of this size is worth its syncs, so it does not wait for the one before.
    private const int FullBatch = 64;

    // The number of callers that wait for a command, held back or under way. It is changed together with _calls.
    private int _commands;
    private bool _isBatchScheduled;

    /// <summary>The time after which the server's own thread releases held commands.</summary>
    internal Duration HoldMax { private get; set; } = Duration.Milliseconds(2);

    /// <summary>The number of commands that are held back.</summary>
    internal int HeldCount => _inbox.HeldCount;

    // Work that waits for the thread pool may be further callers. Another clock than the system's may never reach the limit.
    private bool HoldsCommands =>
        _handlesAnywhere && _time == TimeProvider.System && (_commands > 0 || ThreadPool.PendingWorkItemCount > 0);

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
}
