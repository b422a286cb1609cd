namespace RaftSim.Integration.Tests.DotNext;

/// <summary>Blocks the threads that pass a synchronous hook, while it is closed.</summary>
internal sealed class HookGate
{
    private readonly object _monitor = new();
    private bool _isClosed;
    private int _arrived;
    private int _passed;

    /// <summary>How many calls have passed.</summary>
    public int Passed => Volatile.Read(ref _passed);

    /// <summary>Whether a thread is inside <see cref="Pass"/>.</summary>
    public bool IsBlocking
    {
        get
        {
            lock (_monitor)
            {
                return _arrived > _passed;
            }
        }
    }

    public void Close()
    {
        lock (_monitor)
        {
            _isClosed = true;
        }
    }

    public void Open()
    {
        lock (_monitor)
        {
            _isClosed = false;
            Monitor.PulseAll(_monitor);
        }
    }

    public void Pass()
    {
        lock (_monitor)
        {
            _arrived++;
            while (_isClosed)
            {
                Monitor.Wait(_monitor);
            }

            _passed++;
        }
    }
}
