namespace RaftSim.Testing;

/// <summary>An operation that has taken effect, or may have.</summary>
/// <param name="Client">The name of its client.</param>
/// <param name="Operation">The operation, with its result if that is known.</param>
/// <param name="Called">When it was called.</param>
/// <param name="Returned">When it returned; <see langword="null"/> if its outcome is unknown.</param>
/// <param name="Position">Where it probably took effect in the log; <see langword="null"/> if it probably did not.</param>
internal sealed record HistoryEntry(
    string Client, ClientRequest Operation, HistoryTime Called, HistoryTime? Returned, LinearizationPoint? Position)
{
    /// <summary>Its step in the schedule; <see langword="null"/> for the command of a job.</summary>
    public FaultStep? Step { get; init; }
}

/// <summary>The moment of a call or a return.</summary>
/// <param name="Order">Orders all moments of a run.</param>
/// <param name="Elapsed">The time since the start of the run, for display.</param>
internal readonly record struct HistoryTime(long Order, TimeSpan Elapsed);

/// <summary>The index of a command, or the index after which a query was executed.</summary>
internal readonly record struct LinearizationPoint(LogIndex Index, bool IsQuery);
