using System.Numerics;

namespace RaftSim.Simulation;

/// <summary>A running 128-bit hash of the event trace: two runs with the same hash were identical.</summary>
internal struct TraceHash
{
    private ulong _a;
    private ulong _b;

    /// <summary>Adds a number.</summary>
    public void Add(ulong value)
    {
        unchecked
        {
            _a = (BitOperations.RotateLeft(_a, 27) ^ value) * 0x9E3779B97F4A7C15UL;
            _b = (BitOperations.RotateLeft(_b, 31) + value) * 0xD6E8FEB86659FD93UL ^ (_a >> 29);
        }
    }

    /// <summary>Adds a number.</summary>
    public void Add(long value) => Add(unchecked((ulong)value));

    /// <summary>Returns a deterministic hash of some bytes, starting from a seed.</summary>
    public static ulong Of(ReadOnlySpan<byte> bytes, ulong seed)
    {
        ulong hash = Prng.Hash(seed, (ulong)bytes.Length);
        while (bytes.Length >= sizeof(ulong))
        {
            hash = Prng.Hash(hash, System.Buffers.Binary.BinaryPrimitives.ReadUInt64LittleEndian(bytes));
            bytes = bytes[sizeof(ulong)..];
        }

        ulong rest = 0;
        for (int i = 0; i < bytes.Length; i++)
        {
            rest |= (ulong)bytes[i] << (8 * i);
        }

        return bytes.Length == 0 ? hash : Prng.Hash(hash, rest);
    }

    /// <summary>The hash so far.</summary>
    public readonly UInt128 Value => new(Prng.Hash(_a, _b), Prng.Hash(_b, _a));
}
