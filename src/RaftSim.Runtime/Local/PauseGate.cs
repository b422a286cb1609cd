namespace RaftSim.Runtime;

/// <summary>Pauses a server's thread between rounds, and lets others wait until it is paused. Thread-safe.</summary>
internal sealed class PauseGate
{
    // An object for Monitor instead of a Lock, because Wait needs it.
    private readonly object _gate = new();
    private TaskCompletionSource? _standsStill;
    private bool _isClosed;

    /// <summary>
    /// Pauses the thread at its next <see cref="Pass"/>. The task completes when the thread is blocked there, or when it will
    /// never get there again.
    /// </summary>
    public Task Hold()
    {
        lock (_gate)
        {
            if (_isClosed)
            {
                return Task.CompletedTask;
            }

            _standsStill ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return _standsStill.Task;
        }
    }

    /// <summary>Lets the thread continue.</summary>
    public void Release()
    {
        lock (_gate)
        {
            _standsStill?.TrySetResult();
            _standsStill = null;
            Monitor.PulseAll(_gate);
        }
    }

    /// <summary>Resumes the thread and disables further pauses, because the server is stopping.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            Release();
        }
    }

    /// <summary>Blocks while the gate is paused.</summary>
    public void Pass()
    {
        lock (_gate)
        {
            while (_standsStill is not null)
            {
                _standsStill.TrySetResult();
                Monitor.Wait(_gate);
            }
        }
    }
}
