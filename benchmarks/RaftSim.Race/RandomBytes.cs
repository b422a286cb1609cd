using System.Buffers.Binary;

namespace RaftSim.Race;

/// <summary>Generates incompressible bytes, deterministically from a seed.</summary>
internal static class RandomBytes
{
    /// <summary>Fills a buffer with the output of SplitMix64, which takes little CPU time from the servers.</summary>
    public static void Fill(Span<byte> bytes, ulong seed)
    {
        ulong state = Mix(seed);
        for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..])
        {
            state += 0x9E3779B97F4A7C15;
            BinaryPrimitives.WriteUInt64LittleEndian(bytes, Mix(state));
        }

        bytes.Fill((byte)state);
    }

    private static ulong Mix(ulong value)
    {
        value = (value ^ (value >> 30)) * 0xBF58476D1CE4E5B9;
        value = (value ^ (value >> 27)) * 0x94D049BB133111EB;
        return value ^ (value >> 31);
    }
}
