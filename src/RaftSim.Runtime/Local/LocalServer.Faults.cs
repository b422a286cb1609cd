namespace RaftSim.Runtime;

// Faults other than a crash: pauses and network partitions.
public sealed partial class LocalServer
{
    private readonly Lock _stateLock = new();
    private ServerLink? _link;
    private bool _isPaused;

    /// <summary>The server's state. Each start begins with <see cref="LocalServerState.Running"/>.</summary>
    public LocalServerState State
    {
        get
        {
            lock (_stateLock)
            {
                if (!IsRunning)
                {
                    return LocalServerState.Stopped;
                }

                LocalServerState connected = _link!.IsPartitioned ? LocalServerState.CutOff : LocalServerState.Running;
                return _isPaused ? LocalServerState.Paused : connected;
            }
        }
    }

    /// <summary>
    /// Pauses the server, like SIGSTOP: it neither sends nor responds, its inputs queue up, and its clock keeps running. Returns
    /// when the server is paused. Throws <see cref="InvalidOperationException"/> if it is stopped, paused or partitioned.
    /// </summary>
    public Task PauseAsync()
    {
        lock (_stateLock)
        {
            Require(LocalServerState.Running);
            _isPaused = true;
            return _host!.PauseAsync();
        }
    }

    /// <summary>Ends a pause. Throws <see cref="InvalidOperationException"/> when the server is not paused.</summary>
    public void Resume()
    {
        lock (_stateLock)
        {
            Require(LocalServerState.Paused);
            EndPause();
        }

        _onStateChanged();
    }

    /// <summary>
    /// Partitions this server from all others. It keeps running, and responds to requests as an isolated server would. Throws
    /// <see cref="InvalidOperationException"/> if it is stopped, paused or partitioned.
    /// </summary>
    public void CutOff()
    {
        lock (_stateLock)
        {
            Require(LocalServerState.Running);
            _link!.Interrupt(dropsMessages: true);
        }
    }

    /// <summary>Heals the partition. Throws <see cref="InvalidOperationException"/> if the server is not partitioned.</summary>
    public void Reconnect()
    {
        lock (_stateLock)
        {
            Require(LocalServerState.CutOff);
            _link!.Restore();
        }

        _onStateChanged();
    }

    private void EndPause()
    {
        if (_isPaused)
        {
            _isPaused = false;
            _host!.Resume();
        }
    }

    private void Require(LocalServerState expected)
    {
        LocalServerState state = State;
        if (state != expected)
        {
            throw new InvalidOperationException($"{Name} is {Describe(state)}: it must be {Describe(expected)}");
        }
    }

    private static string Describe(LocalServerState state) => state switch
    {
        LocalServerState.Running => "running",
        LocalServerState.Paused => "paused",
        LocalServerState.CutOff => "cut off",
        _ => "stopped",
    };
}
