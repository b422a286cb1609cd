namespace RaftSim.Client;

/// <summary>Why a call has failed.</summary>
public enum ClusterErrorKind
{
    /// <summary>The request was rejected, or a read got a foreign response. The message gives the reason.</summary>
    Refused = 0,

    /// <summary>No server could serve the request in time. Nothing has changed.</summary>
    Unavailable = 1,

    /// <summary>A write may have been applied, or may still be. Read the current state before you repeat it.</summary>
    OutcomeUnknown = 2,

    /// <summary>The variable's index differs from the expected one, or it is locked. Nothing has changed.</summary>
    Conflict = 3,

    /// <summary>The token is unknown, or lacks a required permission.</summary>
    Denied = 4,
}

/// <summary>A call of a <see cref="ClusterClient"/> has failed.</summary>
/// <param name="kind">The kind of failure.</param>
/// <param name="message">One line with the cause.</param>
public sealed class ClusterException(ClusterErrorKind kind, string message) : Exception(message)
{
    /// <summary>The kind of failure.</summary>
    public ClusterErrorKind Kind { get; } = kind;

    /// <summary>
    /// After a check-and-set conflict, the variable as it is now; <see langword="null"/> if it is missing or locked. It has no
    /// items if the token may not read them.
    /// </summary>
    public Variable? Current => Conflicting is { ModifyIndex: > 0 } conflicting ? Variable.Of(conflicting) : null;

    /// <summary>The stored variable that a write conflicted with. Its index is 0 if it is locked or missing.</summary>
    internal VarData? Conflicting { get; init; }
}
