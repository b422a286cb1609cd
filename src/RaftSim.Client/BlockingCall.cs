namespace RaftSim.Client;

/// <summary>
/// Sync-over-async helper. The thread pool replaces blocked threads slowly, so many blocking calls would starve lock renewals.
/// Each call on a pool thread therefore raises the pool's minimum by one while it blocks.
/// </summary>
internal static class BlockingCall
{
    private static readonly Lock _gate = new();

    /// <summary>Returns the result of a task, or throws its exception.</summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    public static T Wait<T>(Task<T> task)
    {
        Wait((Task)task);
        return task.GetAwaiter().GetResult();
    }

    /// <summary>Waits for a task, and throws its exception.</summary>
    public static void Wait(Task task)
    {
        bool isRaised = !task.IsCompleted && Thread.CurrentThread.IsThreadPoolThread && AdjustMinThreads(1);
        try
        {
            task.GetAwaiter().GetResult();
        }
        finally
        {
            if (isRaised)
            {
                AdjustMinThreads(-1);
            }
        }
    }

    private static bool AdjustMinThreads(int threads)
    {
        lock (_gate)
        {
            ThreadPool.GetMinThreads(out int workers, out int ioThreads);
            return ThreadPool.SetMinThreads(Math.Max(1, workers + threads), ioThreads);
        }
    }
}
