using System.Runtime.CompilerServices;

namespace RaftSim;

/// <summary>
/// A counter-based random number generator: value <c>n</c> of a stream is a hash of (key, n), so a stream does not depend on how
/// often others were read. Derive one stream for each purpose, link, server and incarnation with <see cref="Derive"/>. Not for
/// cryptography.
/// </summary>
public sealed class Prng
{
    private readonly ulong _key;
    private ulong _count;

    /// <summary>Creates the stream that <paramref name="seed"/> determines.</summary>
    public Prng(ulong seed) => _key = Mix(seed);

    /// <summary>Returns an independent stream that depends only on this stream's key and <paramref name="salt"/>.</summary>
    public Prng Derive(ulong salt) => new(Hash(_key, salt));

    /// <summary>Returns the next 64 random bits.</summary>
    public ulong NextUInt64() => Hash(_key, ++_count);

    /// <summary>
    /// Returns a number from 0 (inclusive) to <paramref name="bound"/> (exclusive); the bound is at least 1.
    /// </summary>
    public ulong Below(ulong bound)
    {
        ArgumentOutOfRangeException.ThrowIfZero(bound);
        return Math.BigMul(NextUInt64(), bound, out _);
    }

    /// <summary>Returns a duration from <paramref name="low"/> (inclusive) to <paramref name="high"/> (exclusive).</summary>
    public Duration Between(Duration low, Duration high) =>
        high.Nanos <= low.Nanos ? low : new(checked(low.Nanos + (long)Below((ulong)checked(high.Nanos - low.Nanos))));

    /// <summary>Returns true with a probability of <paramref name="chances"/> in <paramref name="outOf"/>.</summary>
    public bool Chance(ulong chances, ulong outOf) => Below(outOf) < chances;

    /// <summary>
    /// Returns a well-mixed hash of two numbers: value <paramref name="n"/> of the stream <paramref name="key"/>.
    /// </summary>
    public static ulong Hash(ulong key, ulong n) => Mix(unchecked(key + (n * 0x9E3779B97F4A7C15UL)));

    // The finaliser of SplitMix64 (Steele, Lea, Flood 2014).
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong Mix(ulong z)
    {
        unchecked
        {
            z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9UL;
            z = (z ^ (z >> 27)) * 0x94D049BB133111EBUL;
            return z ^ (z >> 31);
        }
    }
}
