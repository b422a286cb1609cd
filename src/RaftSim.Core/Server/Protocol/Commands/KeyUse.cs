using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace RaftSim.Server;

/// <summary>
/// The idempotency key of an entry in the log. It has the limits of the leader that proposed it, so that all servers decide
/// alike, whatever their own settings are.
/// </summary>
/// <param name="Id">The first 128 bits of the key's SHA-256, so that no user can choose a key that collides with another.</param>
/// <param name="Lifetime">How long a new key is kept.</param>
/// <param name="KeysMax">A new key is refused while this many are live.</param>
/// <param name="ResultBytesMax">A larger result is not kept.</param>
internal sealed record KeyUse(UInt128 Id, Duration Lifetime, int KeysMax, int ResultBytesMax)
{
    /// <summary>
    /// How long a key is kept beyond its <see cref="IdempotencyKey.Lifetime"/>. A call that begins just before the end of that
    /// retries for the <see cref="KeyedCall.RetryTimeout"/>, and its last attempt may then wait for a leader.
    /// </summary>
    public const int MarginSeconds = 300;

    /// <summary>The longest <see cref="Lifetime"/>.</summary>
    public static Duration LifetimeMax => Duration.Seconds(IdempotencyKey.LifetimeSecondsMax + MarginSeconds);

    /// <summary>The leader's fingerprint of the command; <see langword="null"/> if it is that of the entry's bytes.</summary>
    public CommandFingerprint? Command { get; init; }

    /// <summary>Why the command is refused, if the entry only looks up its key; otherwise <see langword="null"/>.</summary>
    public string? Refusal { get; init; }

    /// <summary>Whether an upgrade ends the <see cref="Refusal"/>.</summary>
    public bool AwaitsUpgrade { get; init; }

    /// <summary>Returns how a leader with the given settings logs a key.</summary>
    public static KeyUse Of(IdempotencyKey key, int keysMax, StateLimits limits) =>
        new(IdOf(key), key.Lifetime + Duration.Seconds(limits.KeyMarginSeconds), keysMax, limits.KeptResultBytes);

    /// <summary>Returns the <see cref="Id"/> of a key. It is persisted, so the algorithm must never change.</summary>
    public static UInt128 IdOf(IdempotencyKey key) =>
        BinaryPrimitives.ReadUInt128LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(key.Value)));
}
