using System.Buffers.Binary;

namespace RaftSim.DotNext;

/// <summary>
/// The content of the file <c>replacing</c>: one 64-bit number. A positive one is the index from which entries are being
/// replaced. Otherwise it is 0 in format 1. In format 2 it has the sign bit, a checksum, and a commit index in the low 48 bits.
/// </summary>
/// <param name="From">The index from which entries are being replaced; 0 if none are.</param>
/// <param name="Committed">An index that was committed and flushed; <see langword="null"/> if none is recorded.</param>
internal readonly record struct ReplacementMarker(long From, long? Committed)
{
    /// <summary>The name of the file.</summary>
    public const string FileName = "replacing";

    private const int IndexBits = 48;
    private const long IndexMax = (1L << IndexBits) - 1;

    /// <summary>
    /// Reads the marker of a log directory; <see langword="null"/> if there is none, as in release 0.1.0. Throws
    /// <see cref="Runtime.ServerFailedException"/> if it is corrupt.
    /// </summary>
    public static ReplacementMarker? Read(string directory)
    {
        string file = Path.Combine(directory, FileName);
        if (!File.Exists(file))
        {
            return null;
        }

        byte[] bytes = FixedSizeFile.Read(file, sizeof(long));
        long number = bytes is [] ? 0 : BinaryPrimitives.ReadInt64LittleEndian(bytes);
        if (number >= 0)
        {
            return new(number, null);
        }

        return number == WithChecksum(number & IndexMax)
            ? new(0, number & IndexMax)
            : throw Corruption.Of(file, "its checksum does not match");
    }

    // The lowest bit of the checksum field is always set, so a number that has lost its sign is far beyond every log.
    private static long WithChecksum(long index)
    {
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, index);
        return long.MinValue | ((long)(Crc32C.Compute(bytes) | 1) << IndexBits) | index;
    }
}
