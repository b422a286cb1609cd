namespace RaftSim.Server;

/// <summary>How the first command of an idempotency key has ended. The values are persisted, so they must never change.</summary>
internal enum KeyOutcome : byte
{
    /// <summary>It was applied, and its result is kept.</summary>
    Applied = 1,

    /// <summary>It was applied, but its result was too large to keep.</summary>
    ResultNotKept = 2,

    /// <summary>It was skipped.</summary>
    Skipped = 3,
}

/// <summary>A live idempotency key. It is immutable, so a snapshot can read it while entries are applied.</summary>
/// <param name="Id">The <see cref="KeyUse.Id"/>.</param>
/// <param name="Command">Its first command.</param>
/// <param name="Index">The client index of that command.</param>
/// <param name="ExpiresAt">The last cluster time at which it is live.</param>
/// <param name="Outcome">How that command has ended.</param>
/// <param name="Result">Its result.</param>
internal sealed record StoredKey(
    UInt128 Id, CommandFingerprint Command, LogIndex Index, Duration ExpiresAt, KeyOutcome Outcome, byte[] Result);
