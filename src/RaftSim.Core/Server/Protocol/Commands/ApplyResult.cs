namespace RaftSim.Server;

/// <summary>The outcome of an entry for the state machine or its client sessions.</summary>
internal enum ApplyOutcome : byte
{
    /// <summary>The entry was applied.</summary>
    Applied,

    /// <summary>Duplicate, not applied again: an earlier entry has already applied this command of a session or key.</summary>
    Repeated,

    /// <summary>Not applied: the session is not open, because it expired, was closed or never existed.</summary>
    SessionNotOpen,

    /// <summary>
    /// Not applied: the command's sequence number was completed or abandoned earlier, and the session has evicted it.
    /// </summary>
    Forgotten,

    /// <summary>Not applied: there would be more than <see cref="Limits.SessionsMax"/> sessions.</summary>
    TooManySessions,

    /// <summary>The state machine rejected a step of a restore. The result is the reason, as a UTF-8 string.</summary>
    RestoreRefused,

    /// <summary>Not applied: the command is skipped. The result is its <see cref="Skip.Cause"/>, as a UTF-8 string.</summary>
    Skipped,

    /// <summary>Not applied: the idempotency key belongs to another command, which was applied.</summary>
    KeyReused = 40,

    /// <summary>Not applied: the idempotency key belongs to another command, which was skipped.</summary>
    SkippedKeyReused = 41,

    /// <summary>Duplicate, not applied again: the result for its idempotency key was too large to keep.</summary>
    ResultNotKept = 42,

    /// <summary>Not applied: the table of idempotency keys is full.</summary>
    TooManyKeys = 43,

    /// <summary>Not applied: the command is invalid, and its key is not live. The result is the reason, in UTF-8.</summary>
    CommandRefused = 44,

    /// <summary>Like <see cref="CommandRefused"/>, but the command requires a version that a member may lack.</summary>
    CommandAwaitsUpgrade = 45,
}

/// <summary>The result of one entry that was passed to the apply stage.</summary>
/// <param name="Index">The index of the entry.</param>
/// <param name="Result">The result from the user's state machine; empty if it was not called.</param>
/// <param name="Outcome">Whether the entry was applied, and if not, why.</param>
/// <param name="RepeatOf">For a duplicate command: the index of the entry that was applied.</param>
internal readonly record struct ApplyResult(
    LogIndex Index,
    ReadOnlyMemory<byte> Result,
    ApplyOutcome Outcome = ApplyOutcome.Applied,
    LogIndex RepeatOf = default)
{
    /// <summary>The <see cref="IStateMachine.WakeAt"/> after the entry.</summary>
    internal TimeSpan? WakeAt { get; init; }

    /// <summary>The events that the state machine has published; <see langword="null"/> for none.</summary>
    internal EventBatch? Events { get; init; }
}
