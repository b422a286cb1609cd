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

/// <summary>Recognizes the repeat of a command.</summary>
/// <param name="Sent">The digest of the command as it was sent. It is the same whichever server shortens the command.</param>
/// <param name="Shortened">Its digest without unset members. It is the same if a newer client adds such a member.</param>
internal readonly record struct CommandFingerprint(ulong Sent, ulong Shortened)
{
    public static CommandFingerprint Of(in AppliedEntry entry)
    {
        ulong shortened = Digest.Of(entry.Payload.Span);
        return new(entry.Shortened is null ? shortened : Digest.Of(entry.SentCommand.Span), shortened);
    }

    public bool Matches(CommandFingerprint other) => Sent == other.Sent || Shortened == other.Shortened;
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
