namespace RaftSim.Simulation.Checkers;

/// <summary>The result of a <see cref="HistorySearch"/>.</summary>
/// <param name="IsDecided">
/// Whether the result is final. If the search was aborted, this is false, and the history may or may not be linearizable.
/// </param>
/// <param name="Stuck">
/// The position in the history of an operation that could not be linearized, from the deepest attempt; <see langword="null"/>
/// if the history is linearizable. If the search was aborted, this is the deepest attempt so far.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct HistoryVerdict(bool IsDecided, int? Stuck)
{
    /// <summary>Whether an order was found that makes the history linearizable.</summary>
    public bool IsLinearizable => Stuck is null;
}
