namespace RaftSim.Client;

/// <summary>A caller's position in the queue of a lock.</summary>
/// <param name="Turn">Completes when the caller reaches the head of the queue.</param>
/// <param name="Contended">Completes when the head of the queue holds the lock, or has found it held.</param>
/// <param name="ReportContended">Called by the head of the queue to complete <paramref name="Contended"/>.</param>
/// <param name="Leave">Leaves the queue. Idempotent.</param>
internal sealed record LockQueueEntry(Task Turn, Task Contended, Action ReportContended, Action Leave);

/// <summary>
/// A FIFO queue of local waiters per lock, so that only one waiter per client contends on the cluster. Thread-safe.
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
                queue = new();
                _queues[key] = queue;
            }

            LinkedListNode<TaskCompletionSource> node = queue.Turns.AddLast(NewSignal());
            queue.Turns.First!.Value.TrySetResult();
            return new(node.Value.Task, queue.Contended.Task, () => queue.Contended.TrySetResult(), () => Leave(key, node));
        }
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private void Leave(string key, LinkedListNode<TaskCompletionSource> node)
    {
        lock (_gate)
        {
            if (node.List is { } turns)
            {
                Waiters queue = _queues[key];
                if (node == turns.First && queue.Contended.Task.IsCompleted)
                {
                    queue.Contended = NewSignal();
                }

                turns.Remove(node);
                if (turns.First is { } next)
                {
                    next.Value.TrySetResult();
                }
                else
                {
                    _queues.Remove(key);
                }
            }
        }
    }

    private sealed class Waiters
    {
        // In FIFO order. Only the head's task is completed.
        public LinkedList<TaskCompletionSource> Turns { get; } = [];

        public TaskCompletionSource Contended { get; set; } = NewSignal();
    }
}
