using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace RaftSim.Server;

/// <summary>
/// The idempotency key of an entry in the log. It has the limits of the leader that proposed it, so that all servers decide
/// alike, whatever their own settings are.
/// </summary>
/// <param name="Id">The first 128 bits of the key's SHA-256, so that no user can choose a key that collides with another.</param>
/// <param name="Lifetime">How long a new key lasts.</param>
/// <param name="KeysMax">A new key is refused while this many are live.</param>
/// <param name="ResultBytesMax">A larger result is not kept.</param>
internal sealed record KeyUse(UInt128 Id, Duration Lifetime, int KeysMax, int ResultBytesMax)
{
    /// <summary>Returns how a leader with the given settings logs a key.</summary>
    public static KeyUse Of(IdempotencyKey key, ServerOptions options) =>
        new(IdOf(key), key.Lifetime, options.IdempotencyKeysMax, options.StateLimits.KeptResultBytes);

    /// <summary>Returns the <see cref="Id"/> of a key. It is persisted, so the algorithm must never change.</summary>
    public static UInt128 IdOf(IdempotencyKey key) =>
        BinaryPrimitives.ReadUInt128LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(key.Value)));
}
