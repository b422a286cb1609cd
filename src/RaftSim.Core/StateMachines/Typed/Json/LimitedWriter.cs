using System.Buffers;

namespace RaftSim.Server;

/// <summary>A buffer writer that throws as soon as its size limit is exceeded.</summary>
internal sealed class LimitedWriter(int bytesMax) : IBufferWriter<byte>
{
    private readonly ArrayBufferWriter<byte> _bytes = new();

    public bool IsExceeded { get; private set; }

    public ReadOnlyMemory<byte> Written => _bytes.WrittenMemory;

    public void Advance(int count)
    {
        EnforceLimit(count);
        _bytes.Advance(count);
    }

    public Memory<byte> GetMemory(int sizeHint = 0) => _bytes.GetMemory(sizeHint);

    public Span<byte> GetSpan(int sizeHint = 0) => _bytes.GetSpan(sizeHint);

    private void EnforceLimit(int count)
    {
        IsExceeded |= count > bytesMax - _bytes.WrittenCount;
        if (IsExceeded)
        {
            throw new InvalidOperationException($"more than {bytesMax} bytes were written");
        }
    }
}
