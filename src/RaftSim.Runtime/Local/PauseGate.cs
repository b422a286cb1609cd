namespace RaftSim.Runtime;

/// <summary>Pauses a server's thread between loop iterations, and lets others wait until it is paused. Thread-safe.</summary>
internal sealed class PauseGate
{
    // An object for Monitor instead of a Lock, because Wait needs it.
    private readonly object _gate = new();
    private TaskCompletionSource? _paused;
    private bool _isClosed;

    /// <summary>
    /// Pauses the thread at its next <see cref="WaitIfPaused"/>. The task completes when the thread is blocked there, or when it
    /// will never get there again.
    /// </summary>
    public Task Pause()
    {
        lock (_gate)
        {
            if (_isClosed)
            {
                return Task.CompletedTask;
            }

            _paused ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return _paused.Task;
        }
    }

    /// <summary>Lets the thread continue.</summary>
    public void Resume()
    {
        lock (_gate)
        {
            _paused?.TrySetResult();
            _paused = null;
            Monitor.PulseAll(_gate);
        }
    }

    /// <summary>Resumes the thread and disables further pauses, because the server is stopping.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            Resume();
        }
    }

    /// <summary>Blocks while the gate is paused.</summary>
    public void WaitIfPaused()
    {
        lock (_gate)
        {
            while (_paused is not null)
            {
                _paused.TrySetResult();
                Monitor.Wait(_gate);
            }
        }
    }
}
