using RaftSim.Server;

namespace RaftSim.Testing;

/// <summary>Counts the events of all servers for the <see cref="FaultCoverage"/>. Thread-safe.</summary>
internal sealed class ClusterEvents
{
    private int _elections;
    private int _restores;
    private int _prunings;

    /// <summary>Receives each event, on any thread.</summary>
    public Action<ServerEvent>? Observer { get; set; }

    public int Elections => Volatile.Read(ref _elections);

    public int Restores => Volatile.Read(ref _restores);

    public int Prunings => Volatile.Read(ref _prunings);

    public void RecordRestore() => Interlocked.Increment(ref _restores);

    public void Record(in ServerEvent raised)
    {
        if (raised.Code is { Action: EventAction.Lead, Phase: EventPhase.Done })
        {
            Interlocked.Increment(ref _elections);
        }
        else if (raised.Code is { Action: EventAction.RemoveFailed or EventAction.RemoveStale, Phase: EventPhase.Done })
        {
            Interlocked.Increment(ref _prunings);
        }

        Observer?.Invoke(raised);
    }
}
