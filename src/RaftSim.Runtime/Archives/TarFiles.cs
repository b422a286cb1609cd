using System.Buffers.Binary;
using System.Text;

namespace RaftSim.Runtime;

/// <summary>
/// Reads the files of a tar, one after another, and writes their headers. .NET's TarReader cannot be used: it allocates the
/// size that an extended header claims, up to 2 GiB, before it returns anything. Throws <see cref="InvalidDataException"/>
/// or <see cref="EndOfStreamException"/> for corrupt input. Source: POSIX, "ustar Interchange Format".
/// </summary>
/// <param name="tar">The bytes. The caller checks their integrity.</param>
internal sealed class TarFiles(Stream tar)
{
    /// <summary>The size of a header. Files are padded to a multiple of it, and two blocks of zeros end a tar.</summary>
    public const int BlockBytes = 512;

    private const int TypeOffset = 156;

    // Extended headers, which programs add for times and owners, are skipped up to this size in total.
    private const int ExtendedBytesMax = 1 << 16;

    // A larger size does not fit into 11 octal digits. As in GNU tar, it is a binary number after this marker.
    private const long OctalMax = (8L << 30) - 1;
    private const uint BinaryMarker = 0x8000_0000;

    private static readonly Range _name = 0..100;
    private static readonly Range _size = 124..136;
    private static readonly Range _checksum = 148..156;

    private readonly byte[] _block = new byte[BlockBytes];
    private long _extended;
    private long _remaining;
    private int _padding;

    /// <summary>Returns the number of zeros that follow a file.</summary>
    public static int PaddingOf(long bytes) => (int)((BlockBytes - (bytes % BlockBytes)) % BlockBytes);

    /// <summary>Returns the header of a file that only its owner may read.</summary>
    public static byte[] HeaderOf(string name, long bytes, DateTimeOffset time)
    {
        byte[] header = new byte[BlockBytes];
        Encoding.ASCII.GetBytes(name, header.AsSpan(_name));
        "0000600\00000000\00000000"u8.CopyTo(header.AsSpan(_name.End)); // Mode 600, user 0, group 0.
        if (bytes <= OctalMax)
        {
            WriteOctal(header.AsSpan(_size), bytes);
        }
        else
        {
            BinaryPrimitives.WriteUInt32BigEndian(header.AsSpan(_size), BinaryMarker);
            BinaryPrimitives.WriteInt64BigEndian(header.AsSpan(_size)[sizeof(uint)..], bytes);
        }

        WriteOctal(header.AsSpan(_size.End.._checksum.Start), Math.Clamp(time.ToUnixTimeSeconds(), 0, OctalMax));
        header[TypeOffset] = (byte)'0';
        "ustar\000"u8.CopyTo(header.AsSpan(257)); // The magic, a NUL, and version 00.
        header.AsSpan(_checksum).Fill((byte)' ');
        WriteOctal(header.AsSpan(_checksum)[..^1], header.Sum(static b => b));
        return header;
    }

    /// <summary>Skips the rest of the current file, and returns the next one; <see langword="null"/> at the end.</summary>
    public async Task<(string Name, long Bytes)?> NextAsync(CancellationToken cancellation)
    {
        while (true)
        {
            while (_remaining > 0)
            {
                await ReadAsync(_block, cancellation).ConfigureAwait(false);
            }

            await tar.ReadExactlyAsync(_block.AsMemory(0, _padding), cancellation).ConfigureAwait(false);
            await tar.ReadExactlyAsync(_block, cancellation).ConfigureAwait(false);
            if (!_block.AsSpan().ContainsAnyExcept((byte)0))
            {
                return null;
            }

            _remaining = SizeInHeader();
            _padding = PaddingOf(_remaining);
            if ((char)_block[TypeOffset] is not ('x' or 'g'))
            {
                return (TextOf(_name), _remaining);
            }

            _extended += BlockBytes + Math.Min(_remaining, ExtendedBytesMax);
            if (_extended > ExtendedBytesMax)
            {
                throw new InvalidDataException("the extended headers are too large");
            }
        }
    }

    /// <summary>Returns the next bytes of the current file. They fill the buffer unless the file ends.</summary>
    public async ValueTask<Memory<byte>> ReadAsync(Memory<byte> buffer, CancellationToken cancellation)
    {
        buffer = buffer[..(int)Math.Min(_remaining, buffer.Length)];
        await tar.ReadExactlyAsync(buffer, cancellation).ConfigureAwait(false);
        _remaining -= buffer.Length;
        return buffer;
    }

    private static void WriteOctal(Span<byte> field, long value) =>
        Encoding.ASCII.GetBytes(Convert.ToString(value, 8).PadLeft(field.Length - 1, '0') + '\0', field);

    private long SizeInHeader()
    {
        ReadOnlySpan<byte> field = _block.AsSpan(_size);
        if (BinaryPrimitives.ReadUInt32BigEndian(field) == BinaryMarker)
        {
            long bytes = BinaryPrimitives.ReadInt64BigEndian(field[sizeof(uint)..]);
            if (bytes >= 0)
            {
                return bytes;
            }
        }

        string size = TextOf(_size).Trim(' ');
        return size.Length > 0 && !size.AsSpan().ContainsAnyExceptInRange('0', '7')
            ? Convert.ToInt64(size, fromBase: 8)
            : throw new InvalidDataException("a header has no size");
    }

    private string TextOf(Range field) => Encoding.UTF8.GetString(_block.AsSpan(field)).Split('\0', 2)[0];
}
