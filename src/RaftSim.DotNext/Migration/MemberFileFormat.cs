using System.Buffers.Binary;
using RaftSim.Runtime;

namespace RaftSim.DotNext;

/// <summary>
/// Reads the file <c>members</c>. Format 1 is that of DotNext's own storage class: the version, then the list. Format 2
/// appends its number and the CRC-32C of all preceding bytes, which release 0.4.0 ignores.
/// </summary>
internal static class MemberFileFormat
{
    private const int Number = 2;
    private const int TrailerBytes = sizeof(int) + sizeof(uint);

    // Far more than the names of the largest configuration need.
    private const int BytesMax = 4 << 20;

    /// <summary>Reads a file of either format; <see langword="null"/> if it is missing or corrupt.</summary>
    public static (MemberList List, long Version, bool HasChecksum)? Read(string file)
    {
        if (!File.Exists(file) || SizeLimitedInput.TryRead(file, BytesMax) is not { Length: > sizeof(long) + TrailerBytes } bytes)
        {
            return null;
        }

        // Format 1 ends with a name and its length, which never look like the trailer.
        bool hasChecksum = BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(^TrailerBytes)) == Number;
        if (hasChecksum && BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(^sizeof(uint))) != ChecksumOf(bytes))
        {
            return null;
        }

        long version = BinaryPrimitives.ReadInt64LittleEndian(bytes);
        int end = hasChecksum ? bytes.Length - TrailerBytes : bytes.Length;
        ReadOnlyMemory<byte> encoded = bytes.AsMemory(sizeof(long)..end);
        MemberList? list = version >= MemberStore.Provisional ? MemberList.TryDecode(encoded) : null;
        return list is { Bytes.Length: int length } && length == encoded.Length ? (list, version, hasChecksum) : null;
    }

    private static uint ChecksumOf(byte[] file) => Crc32C.Compute(file.AsSpan(..^sizeof(uint)));
}
