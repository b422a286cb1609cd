namespace RaftSim.Runtime;

/// <summary>
/// A thread that writes to the connections to all servers. It never blocks on one of them: data that a socket does not accept
/// immediately is sent asynchronously while the thread serves the others.
/// </summary>
internal sealed class TcpTransportSender
{
    private readonly WorkQueue<TcpPeerLane> _ready = new();
    private readonly Thread _thread;
    private volatile bool _isClosed;

    public TcpTransportSender(string name)
    {
        _thread = new(OutOfMemoryExit.Guard(Run)) { IsBackground = true, Name = name };
        _thread.Start();
    }

    /// <summary>Makes the thread call <see cref="TcpPeerLane.Flush"/>.</summary>
    public void Schedule(TcpPeerLane lane) => _ready.TryAdd(lane);

    /// <summary>Stops and joins the thread.</summary>
    public void Close()
    {
        _isClosed = true;
        _ready.Complete();
        _thread.Join();
    }

    private void Run()
    {
        while (_ready.TryTake(out TcpPeerLane? lane) && !_isClosed)
        {
            lane.Flush();
        }
    }
}
