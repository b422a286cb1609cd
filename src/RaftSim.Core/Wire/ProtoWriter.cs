using System.Buffers.Binary;
using System.Text;

namespace RaftSim.Wire;

/// <summary>
/// Writes protobuf fields into a span; measure its length with <see cref="ProtoSize"/> first. This is hand-written code
/// for the messages that a busy cluster sends all the time, because generated code would need an object for each
/// message and each entry. As proto3 requires, fields without presence are omitted if they are 0 or empty.
/// </summary>
internal ref struct ProtoWriter
{
    private readonly Span<byte> _buffer;
    private int _position;

    public ProtoWriter(Span<byte> buffer)
    {
        _buffer = buffer;
        _position = 0;
    }

    public readonly int Written => _position;

    public readonly Span<byte> Remaining => _buffer[_position..];

    public void Number(int field, ulong value)
    {
        if (value != 0)
        {
            Tag(field, WireType.Varint);
            Varint(value);
        }
    }

    public void Bool(int field, bool value) => Number(field, value ? 1UL : 0UL);

    public void Fixed64(int field, ulong value)
    {
        if (value == 0)
        {
            return;
        }

        Tag(field, WireType.Fixed64);
        BinaryPrimitives.WriteUInt64LittleEndian(_buffer[_position..], value);
        _position += sizeof(ulong);
    }

    public void String(int field, string? value)
    {
        if (!string.IsNullOrEmpty(value))
        {
            OptionalString(field, value);
        }
    }

    /// <summary>Writes a string field with presence, even if it is empty.</summary>
    public void OptionalString(int field, string value)
    {
        Tag(field, WireType.Bytes);
        // Fast path: most strings are short ASCII. Their length takes one byte, and encoding them already yields it.
        if (value.Length < 0x80
            && Ascii.FromUtf16(value, _buffer[(_position + 1)..], out int written) == System.Buffers.OperationStatus.Done)
        {
            _buffer[_position] = (byte)written;
            _position += 1 + written;
            return;
        }

        Varint((ulong)Encoding.UTF8.GetByteCount(value));
        _position += Encoding.UTF8.GetBytes(value, _buffer[_position..]);
    }

    /// <summary>Writes a bytes field with presence, even if it is empty.</summary>
    public void OptionalBytes(int field, ReadOnlySpan<byte> value)
    {
        Header(field, value.Length);
        value.CopyTo(_buffer[_position..]);
        _position += value.Length;
    }

    /// <summary>Writes the start of a field; <paramref name="length"/> bytes must follow.</summary>
    public void Header(int field, int length)
    {
        Tag(field, WireType.Bytes);
        Varint((ulong)length);
    }

    /// <summary>Skips bytes that other code has written into <see cref="Remaining"/>.</summary>
    public void Advance(int bytes) => _position += bytes;

    public void Byte(byte value) => _buffer[_position++] = value;

    private void Tag(int field, WireType type) => Varint((ulong)((field << 3) | (int)type));

    public void Varint(ulong value)
    {
        while (value >= 0x80)
        {
            _buffer[_position++] = unchecked((byte)(value | 0x80));
            value >>= 7;
        }

        _buffer[_position++] = (byte)value;
    }
}

/// <summary>Computes how many bytes <see cref="ProtoWriter"/> will write.</summary>
internal static class ProtoSize
{
    public static int Number(int field, ulong value) => value == 0 ? 0 : Tag(field) + Varint(value);

    public static int Bool(int field, bool value) => value ? Tag(field) + 1 : 0;

    public static int Fixed64(int field, ulong value) => value == 0 ? 0 : Tag(field) + sizeof(ulong);

    public static int String(int field, string? value) => string.IsNullOrEmpty(value) ? 0 : OptionalString(field, value);

    public static int OptionalString(int field, string value) => Bytes(field, Encoding.UTF8.GetByteCount(value));

    /// <summary>Returns the size of a field with <paramref name="length"/> bytes, including its tag and length.</summary>
    public static int Bytes(int field, int length) => Tag(field) + Varint((ulong)length) + length;

    public static int Varint(ulong value)
    {
        int bits = 64 - System.Numerics.BitOperations.LeadingZeroCount(value | 1);
        return (bits + 6) / 7;
    }

    private static int Tag(int field) => field < 16 ? 1 : 2;
}

/// <summary>The wire types of protobuf. Source: the protobuf encoding guide.</summary>
internal enum WireType
{
    /// <summary>Seven bits per byte, lowest first.</summary>
    Varint = 0,

    /// <summary>Eight bytes, little-endian.</summary>
    Fixed64 = 1,

    /// <summary>A length, followed by that many bytes.</summary>
    Bytes = 2,

    /// <summary>Four bytes. This code never writes them.</summary>
    Fixed32 = 5,
}
