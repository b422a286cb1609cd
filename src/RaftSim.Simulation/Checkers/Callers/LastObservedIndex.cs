namespace RaftSim.Simulation.Checkers;

/// <summary>
/// The last position in the log that a caller has seen. Every later request comes after it, so this one number is the
/// real-time order of a history.
/// </summary>
internal sealed class LastObservedIndex
{
    /// <summary>The position; 0 until a caller has a reply.</summary>
    public LogIndex Last { get; private set; }

    /// <summary>Records that a caller has a reply as of this position.</summary>
    public void Note(LogIndex place) => Last = LogIndex.Max(Last, place);
}
