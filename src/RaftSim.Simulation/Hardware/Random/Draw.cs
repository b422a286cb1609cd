using System.Runtime.CompilerServices;

namespace RaftSim.Simulation;

/// <summary>
/// Keyed randomness: each value is a pure function of the key and a value number, so omitting one decision changes no other.
/// The caller numbers the values; the numbers are local to the key.
/// </summary>
/// <remarks>
/// Two values with the same number are correlated. So the numbers are constants in classes whose names end in Key, one class
/// per kind of draw, and a test detects duplicates. If a key class derives from another, its draws also use the base class's
/// numbers.
/// </remarks>
internal readonly record struct Draw(ulong Key)
{
    /// <summary>The number of the value if a draw has only one.</summary>
    public const ushort OnlyValue = 1;

    private const ulong StepBase = 1 << 16;

    // Up to this mean, about 9 minutes, the calculation fits into 64 bits.
    private const long Int64MeanMax = 1L << 39;

    /// <summary>Returns the root draw of one random stream of a world.</summary>
    public static Draw Of(ulong seed, RandomStream stream) => new(Prng.Hash(Prng.Hash(seed, 0x5EED), (ulong)stream));

    /// <summary>Derives a child draw, such as for a server, a link, an incarnation or the n-th message.</summary>
    public Draw At(ulong part) => new(Prng.Hash(Key, StepBase + part));

    /// <inheritdoc cref="At(ulong)"/>
    public Draw At(int part) => At((ulong)part);

    /// <summary>Returns 64 random bits: the value with this number.</summary>
    public ulong Bits(ushort number) => Prng.Hash(Key, number);

    /// <summary>Returns a number from 0 to <paramref name="bound"/>, exclusive; 0 if the bound is 0.</summary>
    public ulong Below(ushort number, ulong bound) => Math.BigMul(Bits(number), bound, out _);

    /// <inheritdoc cref="Below(ushort, ulong)"/>
    public int Below(ushort number, int bound) => (int)Below(number, (ulong)bound);

    /// <summary>Returns true in <paramref name="perMille"/> of 1000 cases.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool PerMille(ushort number, int perMille) => perMille > 0 && Below(number, 1000) < perMille;

    /// <summary>
    /// Returns a duration from <paramref name="low"/> (inclusive) to <paramref name="high"/> (exclusive).
    /// </summary>
    public Duration Between(ushort number, Duration low, Duration high) => high <= low
        ? low
        : new(low.Nanos + (long)Below(number, (ulong)(high.Nanos - low.Nanos)));

    /// <summary>
    /// Returns an exponentially distributed duration with approximately the given mean. The logarithm is approximated
    /// piecewise, so that no result depends on floating point.
    /// </summary>
    public Duration Around(ushort number, Duration mean)
    {
        ulong bits = Bits(number);
        int zeros = Math.Min(System.Numerics.BitOperations.LeadingZeroCount(bits), 20);
        long fraction = (long)((bits << (zeros + 1)) >> 54);

        // The value is (zeros + 1 - fraction/1024) halvings; a halving is worth mean * ln 2, and 710/1024 is about ln 2.
        long weight = (((zeros + 1L) * 1024) - fraction) * 710;
        return new(mean.Nanos <= Int64MeanMax ? (mean.Nanos * weight) >> 20 : (long)(((Int128)mean.Nanos * weight) >> 20));
    }

    /// <summary>Returns a sequential PRNG seeded with this key.</summary>
    public Prng Stream() => new(Key);
}
