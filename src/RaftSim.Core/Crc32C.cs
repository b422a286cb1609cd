using System.Buffers.Binary;
using System.Numerics;

namespace RaftSim;

/// <summary>
/// The Castagnoli checksum (CRC-32C, RFC 3720 appendix B.4). Uses the processor's instruction where there is one.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class Crc32C
{
    /// <summary>
    /// Returns the checksum of <paramref name="data"/>. To continue a checksum over several pieces, pass the previous
    /// result as <paramref name="before"/>.
    /// </summary>
    public static uint Compute(ReadOnlySpan<byte> data, uint before = 0)
    {
        uint crc = ~before;
        while (data.Length >= sizeof(ulong))
        {
            crc = BitOperations.Crc32C(crc, BinaryPrimitives.ReadUInt64LittleEndian(data));
            data = data[sizeof(ulong)..];
        }

        foreach (byte value in data)
        {
            crc = BitOperations.Crc32C(crc, value);
        }

        return ~crc;
    }
}
