using System.Buffers;

namespace RaftSim.Server;

/// <summary>A buffer writer that compares what is written with the expected bytes, instead of keeping it.</summary>
internal sealed class MatchingWriter(ReadOnlyMemory<byte> expected) : IBufferWriter<byte>
{
    private readonly ArrayBufferWriter<byte> _scratch = new(4_096);
    private ReadOnlyMemory<byte> _remaining = expected;
    private bool _differs;

    public bool Matches => !_differs && _remaining.IsEmpty;

    public void Advance(int count)
    {
        _differs |= !_remaining.Span.StartsWith(_scratch.GetSpan()[..count]);
        _remaining = _remaining[Math.Min(count, _remaining.Length)..];
    }

    public Memory<byte> GetMemory(int sizeHint = 0) => _scratch.GetMemory(sizeHint);

    public Span<byte> GetSpan(int sizeHint = 0) => _scratch.GetSpan(sizeHint);
}
