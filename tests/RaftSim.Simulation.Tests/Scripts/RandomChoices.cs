namespace RaftSim.Simulation.Tests.Scripts;

/// <summary>The random choices of scripts.</summary>
internal static class RandomChoices
{
    /// <summary>Returns a number in a range that includes both ends.</summary>
    public static int Within(this Prng random, int low, int high) => low + (int)random.Below((ulong)(high - low + 1));

    /// <inheritdoc cref="Within(Prng, int, int)"/>
    public static LogIndex Within(this Prng random, LogIndex low, LogIndex high) => low + random.Below(high - low + 1);

    public static T OneOf<T>(this Prng random, params ReadOnlySpan<T> some) => some[(int)random.Below((ulong)some.Length)];

    /// <summary>Returns bytes that all have the same value, which is not zero.</summary>
    public static byte[] Filler(this Prng random, int length)
    {
        byte[] bytes = new byte[length];
        Array.Fill(bytes, (byte)random.Within(1, byte.MaxValue));
        return bytes;
    }
}
