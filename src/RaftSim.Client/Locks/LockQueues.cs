namespace RaftSim.Client;

/// <summary>A caller's position in the queue of a lock.</summary>
/// <param name="Turn">Ends when the caller is first.</param>
/// <param name="Contended">Ends when the first caller holds the lock, or has found it taken.</param>
/// <param name="ReportContended">Called by the first caller for that.</param>
/// <param name="Leave">Leaves the queue. Idempotent.</param>
internal sealed record LockQueueEntry(Task Turn, Task Contended, Action ReportContended, Action Leave);

/// <summary>
/// Lets the callers of one client take turns at each lock, so that only one of them waits at the cluster. Thread-safe.
/// </summary>
internal sealed class LockQueues
{
    private readonly Lock _gate = new();

    private readonly Dictionary<string, Waiters> _queues = new(StringComparer.Ordinal);

    /// <summary>Joins the queue of a lock.</summary>
    public LockQueueEntry Join(string key)
    {
        lock (_gate)
        {
            if (!_queues.TryGetValue(key, out Waiters? queue))
            {
                _queues[key] = queue = new();
            }

            LinkedListNode<TaskCompletionSource> place = queue.Turns.AddLast(NewSignal());
            queue.Turns.First!.Value.TrySetResult();
            return new(place.Value.Task, queue.Contended.Task, () => queue.Contended.TrySetResult(), () => Leave(key, place));
        }
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private void Leave(string key, LinkedListNode<TaskCompletionSource> place)
    {
        lock (_gate)
        {
            if (place.List is { } turns)
            {
                Waiters queue = _queues[key];
                queue.Contended = place == turns.First && queue.Contended.Task.IsCompleted ? NewSignal() : queue.Contended;
                turns.Remove(place);
                _ = turns.First is { } next ? next.Value.TrySetResult() : _queues.Remove(key);
            }
        }
    }

    private sealed class Waiters
    {
        // The first caller has the turn.
        public LinkedList<TaskCompletionSource> Turns { get; } = [];

        public TaskCompletionSource Contended { get; set; } = NewSignal();
    }
}
