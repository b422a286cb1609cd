using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Numerics;
using System.Runtime.InteropServices;

namespace RaftSim;

/// <summary>
/// The Castagnoli checksum (CRC-32C, RFC 3720 appendix B.4). Uses the processor's instruction where there is one.
/// </summary>
internal static class Crc32C
{
    // The CRC instruction has a latency of three cycles and a throughput of one per cycle, so three blocks of this size are
    // interleaved.
    private const int BlockBytes = 1 << 10;

    // CRC is linear. For each value of each of its four bytes, this table holds the CRC after a further block of zeros.
    private static readonly ImmutableArray<uint> _shiftTable = [.. Enumerable.Range(0, 4 << 8).Select(ShiftTableEntry)];

    /// <summary>
    /// Returns the checksum of <paramref name="data"/>. To continue a checksum over several pieces, pass the previous
    /// result as <paramref name="before"/>.
    /// </summary>
    public static uint Compute(ReadOnlySpan<byte> data, uint before = 0)
    {
        uint crc = ~before;
        while (data.Length >= 3 * BlockBytes && BitConverter.IsLittleEndian)
        {
            crc = ComputeThreeBlocks(data, crc);
            data = data[(3 * BlockBytes)..];
        }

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

    private static uint ComputeThreeBlocks(ReadOnlySpan<byte> data, uint before)
    {
        const int Words = BlockBytes / sizeof(ulong);
        ReadOnlySpan<ulong> words = MemoryMarshal.Cast<byte, ulong>(data)[..(3 * Words)];
        uint first = before;
        uint second = 0;
        uint third = 0;
        for (int i = 0; i < Words; i++)
        {
            first = BitOperations.Crc32C(first, words[i]);
            second = BitOperations.Crc32C(second, words[unchecked(i + Words)]);
            third = BitOperations.Crc32C(third, words[unchecked(i + (2 * Words))]);
        }

        return ShiftByBlock(ShiftByBlock(first) ^ second) ^ third;
    }

    private static uint ShiftByBlock(uint crc) =>
        _shiftTable[(int)(crc & 0xFF)]
        ^ _shiftTable[0x100 | (int)((crc >> 8) & 0xFF)]
        ^ _shiftTable[0x200 | (int)((crc >> 16) & 0xFF)]
        ^ _shiftTable[0x300 | (int)(crc >> 24)];

    private static uint ShiftTableEntry(int index)
    {
        (int bytePosition, int byteValue) = Math.DivRem(index, 256);
        uint crc = (uint)byteValue << (8 * bytePosition);
        for (int i = 0; i < BlockBytes / sizeof(ulong); i++)
        {
            crc = BitOperations.Crc32C(crc, 0UL);
        }

        return crc;
    }
}
