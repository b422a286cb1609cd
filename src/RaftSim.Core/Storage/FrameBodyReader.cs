using System.Buffers.Binary;

namespace RaftSim.Storage;

/// <summary>Reads the values in the body of a frame. Past the end it returns zeros and sets <see cref="IsOverrun"/>.</summary>
internal ref struct FrameBodyReader(ReadOnlySpan<byte> body)
{
    private ReadOnlySpan<byte> _remaining = body;

    internal bool IsOverrun { get; private set; }

    internal readonly int Remaining => _remaining.Length;

    internal readonly bool IsAtEnd => !IsOverrun && _remaining.IsEmpty;

    internal ReadOnlySpan<byte> Bytes(int count)
    {
        if (count < 0 || count > _remaining.Length)
        {
            IsOverrun = true;
            return default;
        }

        ReadOnlySpan<byte> bytes = _remaining[..count];
        _remaining = _remaining[count..];
        return bytes;
    }

    internal byte Byte() => Bytes(1) is [byte value] ? value : (byte)0;

    internal ushort UInt16() => Bytes(2) is { Length: 2 } b ? BinaryPrimitives.ReadUInt16LittleEndian(b) : (ushort)0;

    internal int Int32() => Bytes(4) is { Length: 4 } b ? BinaryPrimitives.ReadInt32LittleEndian(b) : 0;

    internal ulong UInt64() => Bytes(8) is { Length: 8 } b ? BinaryPrimitives.ReadUInt64LittleEndian(b) : 0;
}
