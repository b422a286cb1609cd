using System.Buffers.Binary;
using System.Text;

namespace RaftSim.Storage;

/// <summary>
/// The start of every file in a data directory: 8 bytes of magic, 4 bytes with the format version, and 4 bytes with the checksum
/// of the whole header, which is computed with these last 4 bytes as zeros. See docs/internals/STORAGE.md.
/// </summary>
internal static class FileHeader
{
    private const int VersionOffset = 8;
    private const int ChecksumOffset = 12;

    /// <summary>
    /// Fills in magic, version and checksum. The rest of the header must be complete, and these bytes must still be zeros.
    /// </summary>
    internal static void Seal(Span<byte> header, ulong magic, uint version)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(header, magic);
        BinaryPrimitives.WriteUInt32LittleEndian(header[VersionOffset..], version);
        BinaryPrimitives.WriteUInt32LittleEndian(header[ChecksumOffset..], Crc32C.Compute(header));
    }

    /// <summary>
    /// Checks the header of a file of the given kind; returns <see langword="null"/> if it is valid, or the validation error.
    /// </summary>
    internal static string? Check(ReadOnlySpan<byte> file, int headerBytes, ulong magic, uint version, string kind)
    {
        if (file.Length < headerBytes)
        {
            return $"the file ends inside its header of {headerBytes} bytes";
        }

        if (BinaryPrimitives.ReadUInt64LittleEndian(file) != magic)
        {
            return $"this is not the header of a {kind}";
        }

        uint found = BinaryPrimitives.ReadUInt32LittleEndian(file[VersionOffset..]);
        if (found != version)
        {
            return $"format version {found} is not supported (this program supports {version})";
        }

        Span<byte> copy = stackalloc byte[headerBytes];
        file[..headerBytes].CopyTo(copy);
        copy.Slice(ChecksumOffset, sizeof(uint)).Clear();
        if (Crc32C.Compute(copy) == BinaryPrimitives.ReadUInt32LittleEndian(file[ChecksumOffset..]))
        {
            return null;
        }
        string shortKind = kind.Split(' ')[^1];
        return $"the checksum of the {shortKind} header does not match";
    }

    /// <summary>Whether a file of the given kind has another format version, so that another release may read it.</summary>
    internal static bool HasOtherVersion(ReadOnlySpan<byte> file, ulong magic, uint version) =>
        file.Length >= ChecksumOffset && BinaryPrimitives.ReadUInt64LittleEndian(file) == magic
        && BinaryPrimitives.ReadUInt32LittleEndian(file[VersionOffset..]) != version;

    /// <summary>
    /// Writes a server's id into its field of <see cref="Limits.ServerIdBytesMax"/> bytes; returns its length.
    /// </summary>
    internal static int WriteId(Span<byte> idField, ServerId id) =>
        Encoding.UTF8.GetBytes(id.ToString(), idField[..Limits.ServerIdBytesMax]);

    /// <summary>
    /// Reads an id of <paramref name="length"/> bytes from its field; a length of 0 means that there is no id.
    /// </summary>
    internal static ServerId ReadId(ReadOnlySpan<byte> idField, int length) =>
        length == 0 ? default : new(Encoding.UTF8.GetString(idField[..length]));
}
