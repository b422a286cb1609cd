namespace RaftSim.Simulation.Checkers;

/// <summary>
/// The sequential specification of an object: how it behaves without concurrency. Histories are checked against it.
/// </summary>
/// <typeparam name="TState">The state of one object, compared by value.</typeparam>
/// <typeparam name="TOperation">An operation and, if it is known, its result.</typeparam>
public interface ISequentialModel<TState, TOperation>
    where TState : notnull
{
    /// <summary>The state of an object before its first operation.</summary>
    TState Initial { get; }

    /// <summary>
    /// Applies an operation to a state. Returns false if the object would have returned a different result. An operation with
    /// an unknown result always succeeds.
    /// </summary>
    bool TryApply(TState state, TOperation operation, out TState after);

    /// <summary>
    /// Returns the object that an operation affects. Each object is checked separately, which is much faster. Default:
    /// all operations affect the same object.
    /// </summary>
    string ObjectOf(TOperation operation) => "";

    /// <summary>
    /// Whether an operation leaves every state unchanged in which <see cref="TryApply"/> accepts it, like a read or a
    /// check-and-set that is known to have failed. This speeds up the search. Returning true for an operation that can change
    /// a state, such as a write of the current value, makes verdicts wrong. Default: false, which is always safe.
    /// </summary>
    bool IsReadOnly(TOperation operation) => false;
}

/// <summary>One operation of a recorded history.</summary>
/// <typeparam name="TOperation">An operation and, if it is known, its result.</typeparam>
/// <param name="Operation">The operation.</param>
/// <param name="CalledAt">When the operation was called. The whole history must use one clock, in any unit.</param>
/// <param name="ReturnedAt">
/// When the operation returned. An operation that is called at this very moment is concurrent. <see langword="null"/> if the
/// outcome is unknown: the operation may take effect at any time after the call, or never.
/// </param>
public readonly record struct RecordedOperation<TOperation>(TOperation Operation, long CalledAt, long? ReturnedAt);
