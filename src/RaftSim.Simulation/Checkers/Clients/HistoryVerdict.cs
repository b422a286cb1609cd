namespace RaftSim.Simulation.Checkers;

/// <summary>The result of a <see cref="HistorySearch"/>.</summary>
/// <param name="IsDecided">
/// Whether the result is final. If the search was aborted, this is false, and the history may or may not be linearizable.
/// </param>
/// <param name="Stuck">
/// The position in the history of the first operation, by return time, whose return no valid order gets past;
/// <see langword="null"/> if the history is linearizable. If the search was aborted, only the orders tried so far count.
/// </param>
public readonly record struct HistoryVerdict(bool IsDecided, int? Stuck)
{
    /// <summary>Whether an order was found that makes the history linearizable.</summary>
    public bool IsLinearizable => Stuck is null;
}
