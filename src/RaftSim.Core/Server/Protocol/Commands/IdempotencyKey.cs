using System.Buffers;
using System.Text.Unicode;

namespace RaftSim.Server;

/// <summary>
/// Identifies one command across all its retries, through any server or process. While the key lasts, a repeat gets the first
/// result, and is not applied.
/// </summary>
/// <param name="Value">
/// The key: 1 to <see cref="Limits.IdempotencyKeyBytesMax"/> bytes in UTF-8. All clients of a cluster share the keys, so prefix
/// one that a user has chosen with that user's id. In a web service, <c>HttpContext.GetIdempotencyKey</c> does that.
/// </param>
public sealed record IdempotencyKey(string Value)
{
    internal const int LifetimeSecondsMin = 3_600;
    internal const int LifetimeSecondsMax = 24 * 3_600;

    /// <summary>How long the key lasts after its first command, in cluster time: an hour to a day. Default: an hour.</summary>
    public Duration Lifetime { get; init; } = Duration.Seconds(LifetimeSecondsMin);

    /// <summary>Returns why the key is invalid; <see langword="null"/> for a valid one.</summary>
    internal string? Problem(int lifetimeSecondsMin = LifetimeSecondsMin)
    {
        // Half of a surrogate pair would be replaced in UTF-8, so that two keys would become one.
        Span<byte> utf8 = stackalloc byte[Limits.IdempotencyKeyBytesMax];
        if (Utf8.FromUtf16(Value, utf8, out _, out int bytes, replaceInvalidSequences: false) != OperationStatus.Done
            || bytes == 0)
        {
            return $"an idempotency key must be valid Unicode, and have 1 to {Limits.IdempotencyKeyBytesMax} bytes in UTF-8";
        }

        Duration shortest = Duration.Seconds(lifetimeSecondsMin);
        Duration longest = Duration.Seconds(LifetimeSecondsMax);
        return Lifetime < shortest || Lifetime > longest
            ? $"lifetime {Lifetime} of an idempotency key: must be {shortest} to {longest}"
            : null;
    }
}
