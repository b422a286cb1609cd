using System.Buffers.Binary;
using System.Globalization;

namespace RaftSim.Storage;

/// <summary>The kinds of frame in the log. The numbers are stored, so members are only added, never renumbered.</summary>
internal enum FrameKind : byte
{
    /// <summary>A batch.</summary>
    Batch = 1,

    /// <summary>
    /// A sync mark: an empty frame, written when the log becomes idle. It records that everything before it was synced.
    /// </summary>
    Mark = 2,

    /// <summary>
    /// An empty continuation frame. It records that the log continues in the next segment, so that segment must exist.
    /// </summary>
    Continued = 3,
}

/// <summary>The header of a frame.</summary>
/// <param name="Kind">The kind of frame.</param>
/// <param name="BodyLength">The length of the body in bytes.</param>
/// <param name="BodyChecksum">The checksum of the body, including padding.</param>
/// <param name="Ordinal">
/// The frame's sequence number in the log, starting at 1. For <see cref="FrameKind.Continued"/>: the number of the next
/// segment's first frame.
/// </param>
/// <param name="SyncedThrough">When the frame was written, every frame up to this ordinal was known to be durable.</param>
/// <param name="AllocatedTo">When the frame was written, the file was known to durably have this length.</param>
internal readonly record struct FrameHeader(
    FrameKind Kind, int BodyLength, uint BodyChecksum, ulong Ordinal, ulong SyncedThrough, long AllocatedTo);

/// <summary>The header of a segment.</summary>
/// <param name="Number">The segment's number, which is also in the file name; starts at 1.</param>
/// <param name="Id">The server that the log belongs to.</param>
/// <param name="Disk">The identity of the data directory.</param>
/// <param name="FirstOrdinal">
/// The ordinal of the segment's first frame. All earlier frames were synced when this header was written.
/// </param>
/// <param name="AllocatedTo">The length of the file when this header was written.</param>
/// <param name="LogCheckpoint">The state of the log after all earlier frames.</param>
internal readonly record struct SegmentHeader(
    ulong Number, ServerId Id, DiskId Disk, ulong FirstOrdinal, long AllocatedTo, LogCheckpoint LogCheckpoint);

/// <summary>
/// The binary format of the log: segments, their headers, and the headers of frames. Little-endian. See
/// docs/internals/STORAGE.md.
/// </summary>
internal static class LogFormat
{
    internal const int SegmentHeaderBytes = 1024;
    internal const int FrameHeaderBytes = 48;
    internal const int FrameAlignment = 8;

    private const uint Version = 2;
    private const uint FrameMagic = 0x31465352; // "RSF1"
    private const ulong SegmentMagic = 0x474F4C4D49535452; // "RTSIMLOG"
    private const int ServerIdOffset = 112;
    private const int VoteOffset = ServerIdOffset + Limits.ServerIdBytesMax;
    private const string Prefix = "log-";
    private const string Suffix = ".seg";
    private const string TempSuffix = ".seg.tmp";
    private const int NumberDigits = 16;

    /// <summary>
    /// Returns the file name of a segment. It contains the number in hexadecimal, so ordinal order is the order of the log.
    /// </summary>
    internal static FileId NameOf(ulong number) =>
        new(string.Create(CultureInfo.InvariantCulture, $"{Prefix}{number:x16}{Suffix}"));

    /// <summary>Returns the temporary name of a segment file that is still being prepared.</summary>
    internal static FileId TempNameOf(ulong number) =>
        new(string.Create(CultureInfo.InvariantCulture, $"{Prefix}{number:x16}{TempSuffix}"));

    internal static bool IsTempFile(FileId file) => HasNumber(file, TempSuffix);

    internal static bool TryParseName(FileId file, out ulong number)
    {
        number = 0;
        return HasNumber(file, Suffix)
            && ulong.TryParse(
                file.Name.AsSpan(Prefix.Length, NumberDigits),
                NumberStyles.AllowHexSpecifier,
                CultureInfo.InvariantCulture,
                out number);
    }

    /// <summary>Returns the size of a frame with a body of <paramref name="bodyLength"/> bytes.</summary>
    internal static int FrameBytes(int bodyLength) =>
        checked(FrameHeaderBytes + ((bodyLength + FrameAlignment - 1) / FrameAlignment * FrameAlignment));

    /// <summary>
    /// Returns the initial value for the checksums of a segment's frames. It makes sure that bytes written for another disk,
    /// segment or offset are never a valid frame here, whatever they contain.
    /// </summary>
    internal static uint SaltOf(DiskId disk, ulong number)
    {
        Span<byte> bytes = stackalloc byte[24];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, disk.High);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[8..], disk.Low);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[16..], number);
        return Crc32C.Compute(bytes);
    }

    internal static void WriteFrameHeader(Span<byte> frame, in FrameHeader header, uint salt, long offset)
    {
        frame = frame[..FrameHeaderBytes];
        frame.Clear();
        BinaryPrimitives.WriteUInt32LittleEndian(frame, FrameMagic);
        BinaryPrimitives.WriteUInt32LittleEndian(frame[8..], header.BodyChecksum);
        BinaryPrimitives.WriteInt32LittleEndian(frame[12..], header.BodyLength);
        BinaryPrimitives.WriteUInt64LittleEndian(frame[16..], header.Ordinal);
        BinaryPrimitives.WriteUInt64LittleEndian(frame[24..], header.SyncedThrough);
        BinaryPrimitives.WriteInt64LittleEndian(frame[32..], header.AllocatedTo);
        frame[40] = (byte)header.Kind;
        BinaryPrimitives.WriteUInt32LittleEndian(frame[4..], HeaderChecksum(frame, salt, offset));
    }

    /// <summary>Reads the header of a frame; returns false if there is no header that was written for this offset.</summary>
    internal static bool TryReadFrameHeader(ReadOnlySpan<byte> frame, uint salt, long offset, out FrameHeader header)
    {
        header = default;
        if (frame.Length < FrameHeaderBytes || BinaryPrimitives.ReadUInt32LittleEndian(frame) != FrameMagic)
        {
            return false;
        }

        frame = frame[..FrameHeaderBytes];
        if (BinaryPrimitives.ReadUInt32LittleEndian(frame[4..]) != HeaderChecksum(frame, salt, offset))
        {
            return false;
        }

        header = new(
            (FrameKind)frame[40],
            BinaryPrimitives.ReadInt32LittleEndian(frame[12..]),
            BinaryPrimitives.ReadUInt32LittleEndian(frame[8..]),
            BinaryPrimitives.ReadUInt64LittleEndian(frame[16..]),
            BinaryPrimitives.ReadUInt64LittleEndian(frame[24..]),
            BinaryPrimitives.ReadInt64LittleEndian(frame[32..]));
        return true;
    }

    internal static void WriteSegmentHeader(Span<byte> bytes, in SegmentHeader header)
    {
        bytes = bytes[..SegmentHeaderBytes];
        bytes.Clear();
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[16..], header.Number);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[24..], header.Disk.High);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[32..], header.Disk.Low);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[40..], header.FirstOrdinal);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[48..], header.AllocatedTo);
        LogCheckpoint checkpoint = header.LogCheckpoint;
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[56..], checkpoint.Cluster.High);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[64..], checkpoint.Cluster.Low);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[72..], checkpoint.HardState.Term.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[80..], checkpoint.Last.Index.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[88..], checkpoint.Last.Term.Value);
        int idLength = FileHeader.WriteId(bytes[ServerIdOffset..], header.Id);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes[96..], (ushort)idLength);
        int vote = FileHeader.WriteId(bytes[VoteOffset..], checkpoint.HardState.Vote);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes[98..], (ushort)vote);
        FileHeader.Seal(bytes, SegmentMagic, Version);
    }

    /// <inheritdoc cref="FileHeader.HasOtherVersion"/>
    internal static bool HasOtherVersion(ReadOnlySpan<byte> file) => FileHeader.HasOtherVersion(file, SegmentMagic, Version);

    /// <summary>Reads the header of a segment; returns null if it is valid, or the validation error.</summary>
    internal static string? ReadSegmentHeader(ReadOnlySpan<byte> bytes, out SegmentHeader header)
    {
        header = default;
        if (FileHeader.Check(bytes, SegmentHeaderBytes, SegmentMagic, Version, "log segment") is { } error)
        {
            return error;
        }

        int idLength = BinaryPrimitives.ReadUInt16LittleEndian(bytes[96..]);
        int voteLength = BinaryPrimitives.ReadUInt16LittleEndian(bytes[98..]);
        if (idLength > Limits.ServerIdBytesMax || voteLength > Limits.ServerIdBytesMax)
        {
            return $"an id in it is longer than {Limits.ServerIdBytesMax} bytes";
        }

        HardState hard = new(
            new(BinaryPrimitives.ReadUInt64LittleEndian(bytes[72..])), FileHeader.ReadId(bytes[VoteOffset..], voteLength));
        ClusterId cluster = new(
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[56..]), BinaryPrimitives.ReadUInt64LittleEndian(bytes[64..]));
        LogPosition last = new(
            new(BinaryPrimitives.ReadUInt64LittleEndian(bytes[80..])), new(BinaryPrimitives.ReadUInt64LittleEndian(bytes[88..])));
        header = new(
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[16..]),
            FileHeader.ReadId(bytes[ServerIdOffset..], idLength),
            new(BinaryPrimitives.ReadUInt64LittleEndian(bytes[24..]), BinaryPrimitives.ReadUInt64LittleEndian(bytes[32..])),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[40..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[48..]),
            new LogCheckpoint(cluster, hard, last));
        return null;
    }

    // Covers the frame's offset and everything in its header except the magic and the checksum itself.
    private static uint HeaderChecksum(ReadOnlySpan<byte> frame, uint salt, long offset)
    {
        Span<byte> offsetBytes = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(offsetBytes, offset);
        return Crc32C.Compute(frame[8..], Crc32C.Compute(offsetBytes, salt));
    }

    private static bool HasNumber(FileId file, string suffix)
    {
        string name = file.ToString();
        return name.Length == Prefix.Length + NumberDigits + suffix.Length
            && name.StartsWith(Prefix, StringComparison.Ordinal)
            && name.EndsWith(suffix, StringComparison.Ordinal)
            && IsLowerHex(name.AsSpan(Prefix.Length, NumberDigits));
    }

    private static bool IsLowerHex(ReadOnlySpan<char> digits)
    {
        foreach (char digit in digits)
        {
            if (!char.IsAsciiHexDigitLower(digit))
            {
                return false;
            }
        }

        return true;
    }
}
