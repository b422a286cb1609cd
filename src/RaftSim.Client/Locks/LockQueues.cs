namespace RaftSim.Client;

/// <summary>
/// Lets the callers of one client take turns at each lock, so that only one of them waits at the cluster. Thread-safe.
/// </summary>
internal sealed class LockQueues
{
    private readonly Lock _gate = new();

    // The first caller of each queue has the turn.
    private readonly Dictionary<string, LinkedList<TaskCompletionSource>> _queues = new(StringComparer.Ordinal);

    /// <summary>Joins the queue of a lock. The task ends when it is the caller's turn. Leaving is idempotent.</summary>
    public (Task Turn, Action Leave) Join(string key)
    {
        lock (_gate)
        {
            if (!_queues.TryGetValue(key, out LinkedList<TaskCompletionSource>? queue))
            {
                _queues[key] = queue = new();
            }

            LinkedListNode<TaskCompletionSource> place =
                queue.AddLast(new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
            queue.First!.Value.TrySetResult();
            return (place.Value.Task, () => Leave(key, place));
        }
    }

    private void Leave(string key, LinkedListNode<TaskCompletionSource> place)
    {
        lock (_gate)
        {
            if (place.List is { } queue)
            {
                queue.Remove(place);
                _ = queue.First is { } next ? next.Value.TrySetResult() : _queues.Remove(key);
            }
        }
    }
}
