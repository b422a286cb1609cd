using System.Text;

namespace RaftSim.Runtime;

/// <summary>
/// Reads the files of a tar, one after another. The reader of .NET cannot be used: it reserves the size that an extended
/// header claims, up to 2 GiB, before it returns anything. Throws <see cref="InvalidDataException"/> or
/// <see cref="EndOfStreamException"/> for damage. Source: POSIX, "ustar Interchange Format".
/// </summary>
/// <param name="tar">The bytes. The caller checks their integrity.</param>
internal sealed class TarFiles(Stream tar)
{
    private const int BlockBytes = 512;
    private const int TypeOffset = 156;

    // Extended headers, which programs add for times and owners, are skipped up to this size in total.
    private const int ExtendedBytesMax = 1 << 16;

    private static readonly Range _name = 0..100;
    private static readonly Range _size = 124..136;

    private readonly byte[] _buffer = new byte[1 << 16];
    private long _extended;

    /// <summary>Returns the next file, which <see cref="ReadAsync"/> must read; <see langword="null"/> at the end.</summary>
    public async Task<(string Name, long Bytes)?> NextAsync(CancellationToken cancellation)
    {
        while (true)
        {
            await tar.ReadExactlyAsync(_buffer.AsMemory(0, BlockBytes), cancellation).ConfigureAwait(false);
            if (!_buffer.AsSpan(0, BlockBytes).ContainsAnyExcept((byte)0))
            {
                return null;
            }

            string size = TextOf(_size).Trim(' ');
            long bytes = size.Length > 0 && !size.AsSpan().ContainsAnyExceptInRange('0', '7')
                ? Convert.ToInt64(size, fromBase: 8)
                : throw new InvalidDataException("a header has no size");
            if ((char)_buffer[TypeOffset] is not ('x' or 'g'))
            {
                return (TextOf(_name), bytes);
            }

            _extended += BlockBytes + bytes;
            if (_extended > ExtendedBytesMax)
            {
                throw new InvalidDataException("the extended headers are too large");
            }

            await ReadAsync(bytes, static _ => ValueTask.CompletedTask, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Passes the content of the current file to <paramref name="take"/>, a part at a time.</summary>
    public async Task ReadAsync(long bytes, Func<ReadOnlyMemory<byte>, ValueTask> take, CancellationToken cancellation)
    {
        for (long left = bytes; left > 0; left -= _buffer.Length)
        {
            int length = (int)Math.Min(left, _buffer.Length);
            int padded = (length + BlockBytes - 1) / BlockBytes * BlockBytes;
            await tar.ReadExactlyAsync(_buffer.AsMemory(0, padded), cancellation).ConfigureAwait(false);
            await take(_buffer.AsMemory(0, length)).ConfigureAwait(false);
        }
    }

    private string TextOf(Range field) => Encoding.UTF8.GetString(_buffer.AsSpan(field)).Split('\0', 2)[0];
}
