namespace RaftSim.Simulation.Checkers;

/// <summary>
/// The highest log index that any client has observed. Every later request must be ordered after it, so this one number
/// captures the real-time order of a history.
/// </summary>
internal sealed class LastObservedIndex
{
    /// <summary>The index; 0 until a client has a reply.</summary>
    public LogIndex Last { get; private set; }

    /// <summary>Records that a client received a reply as of this index.</summary>
    public void Record(LogIndex index) => Last = LogIndex.Max(Last, index);
}
