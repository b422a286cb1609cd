using System.Collections.Concurrent;
using System.Diagnostics;

namespace RaftSim.Http;

/// <summary>
/// Shares the thread pool between clients and Raft. Kestrel keeps a thread for as long as a connection has input, and queues work
/// for any number of connections. Either delays the heartbeats that need the pool, and all other requests. So clients wait in
/// their own queue, which takes one place in that of the pool.
/// </summary>
internal static class FairScheduling
{
    private static readonly TimeSpan _timeSliceMin = TimeSpan.FromMilliseconds(1);
    private static readonly ConcurrentQueue<TaskCompletionSource> _waiting = new();
    private static bool _isScheduled;

    /// <summary>Waits for the caller's turn. Completes synchronously if no other work waits for the thread pool.</summary>
    public static Task YieldAsync()
    {
        if (ThreadPool.PendingWorkItemCount == 0)
        {
            return Task.CompletedTask;
        }

        // The continuation runs inline, within a time slice.
        TaskCompletionSource turn = new();
        _waiting.Enqueue(turn);
        Schedule();
        return turn.Task;
    }

    private static void Schedule()
    {
        if (!Interlocked.Exchange(ref _isScheduled, true))
        {
            ThreadPool.UnsafeQueueUserWorkItem(RunTimeSlice, Stopwatch.GetTimestamp(), preferLocal: false);
        }
    }

    private static void RunTimeSlice(long queuedAt)
    {
        Interlocked.Exchange(ref _isScheduled, false);
        long start = Stopwatch.GetTimestamp();

        // The slice grows with its wait, so that clients keep a share of a pool that the application fills.
        TimeSpan timeSlice = _timeSliceMin + (Stopwatch.GetElapsedTime(queuedAt, start) / 4);
        while (_waiting.TryDequeue(out TaskCompletionSource? turn))
        {
            // A handler may block, so another thread must be able to serve the rest.
            if (!_waiting.IsEmpty)
            {
                Schedule();
            }

            turn.SetResult();
            if (Stopwatch.GetElapsedTime(start) >= timeSlice)
            {
                return;
            }
        }
    }
}
