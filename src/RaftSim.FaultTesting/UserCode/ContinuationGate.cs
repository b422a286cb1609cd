namespace RaftSim.Testing;

/// <summary>
/// Holds the continuations of the user's code that .NET queues to the thread pool, until the simulator admits one and waits for
/// its end. An <see cref="AsyncLocal{T}"/> reports each thread that enters or leaves the code's execution context.
/// </summary>
/// <remarks>Threads block on tasks, because the thread pool compensates only for those at once.</remarks>
internal sealed class ContinuationGate
{
    // A wait has many short steps, so that a pause of the process does not end it.
    private const int WaitSteps = 100;
    private const int StepMilliseconds = 100;

    private static readonly AsyncLocal<ContinuationGate?> _current = new(OnContextChanged);

    private readonly Thread _simulator = Thread.CurrentThread;
    private readonly Lock _gate = new();
    private readonly Queue<Continuation> _waiting = [];
    private TaskCompletionSource _arrived = new();
    private volatile Continuation? _admitted;
    private bool _isOpen;

    /// <summary>The thread that runs in place of the simulator; <see langword="null"/> if there is none.</summary>
    public Thread? Admitted => _admitted?.Thread;

    public bool HasWaiting => _arrived.Task.IsCompleted;

    /// <summary>Starts code whose continuations pass through this gate.</summary>
    public async Task RunAsync(Func<Task> code)
    {
        _current.Value = this;
        await code().ConfigureAwait(false);
    }

    /// <summary>Waits for a continuation, and for its end. Returns false if either takes too long.</summary>
    public bool TryRunNext()
    {
        if (!TryWait(_arrived.Task))
        {
            return false;
        }

        Continuation next;
        lock (_gate)
        {
            next = _waiting.Dequeue();
            if (_waiting.Count == 0)
            {
                _arrived = new();
            }
        }

        _admitted = next;
        next.MayRun.SetResult();
        return TryWait(next.Ended.Task);
    }

    /// <summary>Releases all threads, because the run has ended.</summary>
    public void Open()
    {
        lock (_gate)
        {
            _isOpen = true;
            while (_waiting.TryDequeue(out Continuation? waiting))
            {
                waiting.MayRun.SetResult();
            }
        }
    }

    private static bool TryWait(Task task) => Enumerable.Range(0, WaitSteps).Any(_ => task.Wait(StepMilliseconds));

    private static void OnContextChanged(AsyncLocalValueChangedArgs<ContinuationGate?> change)
    {
        if (change.ThreadContextChanged)
        {
            change.PreviousValue?.Leave();
            change.CurrentValue?.Enter();
        }
    }

    private void Enter()
    {
        // Threads and tasks that the code has started, as in Parallel.For, are no continuations.
        if (Thread.CurrentThread == _simulator || !Thread.CurrentThread.IsThreadPoolThread || Task.CurrentId is not null)
        {
            return;
        }

        Continuation continuation = new(Thread.CurrentThread, MayRun: new(), Ended: new());
        lock (_gate)
        {
            if (_isOpen)
            {
                return;
            }

            _waiting.Enqueue(continuation);
            _arrived.TrySetResult();
        }

        continuation.MayRun.Task.Wait();
    }

    private void Leave()
    {
        if (_admitted is { } admitted && admitted.Thread == Thread.CurrentThread)
        {
            _admitted = null;
            admitted.Ended.SetResult();
        }
    }

    private sealed record Continuation(Thread Thread, TaskCompletionSource MayRun, TaskCompletionSource Ended);
}
