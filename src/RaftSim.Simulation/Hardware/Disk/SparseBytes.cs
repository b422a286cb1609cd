namespace RaftSim.Simulation;

/// <summary>
/// An unbounded sparse byte array, initially zero. Only written pages use memory, because most of a simulated log is zeros.
/// </summary>
internal sealed class SparseBytes
{
    internal const int PageBytes = 4 << 10;

    private byte[]?[] _pages = [];

    /// <summary>The byte at an offset.</summary>
    public ref byte this[int offset] => ref Writable(offset)[0];

    /// <summary>Fills a buffer with the bytes from an offset on.</summary>
    public void Read(int offset, Span<byte> buffer)
    {
        while (!buffer.IsEmpty)
        {
            int count = WithinPage(offset, buffer.Length);
            if (PageOf(offset) is { } page)
            {
                page.AsSpan(offset % PageBytes, count).CopyTo(buffer);
            }
            else
            {
                buffer[..count].Clear();
            }

            offset += count;
            buffer = buffer[count..];
        }
    }

    /// <summary>Replaces the bytes from an offset on.</summary>
    public void Write(int offset, ReadOnlySpan<byte> data)
    {
        while (!data.IsEmpty)
        {
            int count = WithinPage(offset, data.Length);
            data[..count].CopyTo(Writable(offset));
            offset += count;
            data = data[count..];
        }
    }

    /// <summary>Zeroes a range. Does nothing if the range is empty.</summary>
    public void Clear(int from, int to) => CopyFrom(null, from, to);

    /// <summary>Replaces a range with the same range of another array; with zeros for <see langword="null"/>.</summary>
    public void CopyFrom(SparseBytes? source, int from, int to)
    {
        while (from < to)
        {
            int count = WithinPage(from, to - from);
            if (source?.PageOf(from) is { } page)
            {
                page.AsSpan(from % PageBytes, count).CopyTo(Writable(from));
            }
            else
            {
                PageOf(from)?.AsSpan(from % PageBytes, count).Clear();
            }

            from += count;
        }
    }

    private static int WithinPage(int offset, int count) => Math.Min(count, PageBytes - (offset % PageBytes));

    private byte[]? PageOf(int offset) => offset / PageBytes < _pages.Length ? _pages[offset / PageBytes] : null;

    // Returns the bytes from an offset to the end of its page.
    private Span<byte> Writable(int offset)
    {
        int number = offset / PageBytes;
        if (number >= _pages.Length)
        {
            Array.Resize(ref _pages, (number * 2) + 1);
        }

        _pages[number] ??= new byte[PageBytes];
        return _pages[number].AsSpan(offset % PageBytes);
    }
}
