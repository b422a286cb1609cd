using System.Buffers;

namespace RaftSim.Server;

/// <summary>A buffer writer that passes its bytes on to another, and throws as soon as its size limit is exceeded.</summary>
internal sealed class LimitedWriter(IBufferWriter<byte> inner, long bytesMax) : IBufferWriter<byte>
{
    private long _written;

    public bool IsExceeded => _written > bytesMax;

    public void Advance(int count)
    {
        _written += count;
        if (IsExceeded)
        {
            throw new InvalidOperationException($"more than {bytesMax} bytes were written");
        }

        inner.Advance(count);
    }

    public Memory<byte> GetMemory(int sizeHint = 0) => inner.GetMemory(sizeHint);

    public Span<byte> GetSpan(int sizeHint = 0) => inner.GetSpan(sizeHint);
}
