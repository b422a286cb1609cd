using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Unicode;

namespace RaftSim.Wire;

/// <summary>
/// Reads protobuf fields. Call <see cref="Next"/> to move to the next field, then the method for its type or
/// <see cref="Skip"/>. Throws <see cref="WireFormatException"/> if the input is not valid protobuf; never reads past the end.
/// </summary>
internal ref struct ProtoReader
{
    private readonly ReadOnlySpan<byte> _bytes;
    private int _position;
    private WireType _type;

    public ProtoReader(ReadOnlySpan<byte> bytes)
    {
        _bytes = bytes;
        _position = 0;
        _type = WireType.Varint;
    }

    /// <summary>The position of the next byte.</summary>
    public readonly int Position => _position;

    /// <summary>Moves to the next field; returns false at the end.</summary>
    public bool Next(out int field)
    {
        if (_position == _bytes.Length)
        {
            field = 0;
            return false;
        }

        ulong tag = Varint();
        ulong number = tag >> 3;
        if (number is 0 or > 0x1FFF_FFFF)
        {
            Fail("a field number is out of range");
        }

        field = (int)number;
        _type = (WireType)(tag & 7);
        return true;
    }

    public ulong Number()
    {
        Expect(WireType.Varint);
        return Varint();
    }

    /// <summary>Reads a number that must be at most <paramref name="max"/>.</summary>
    public int Number(int max, string subject)
    {
        ulong value = Number();
        if (value > (ulong)max)
        {
            Fail($"unknown {subject} {value}");
        }

        return (int)value;
    }

    public bool Bool() => Number() != 0;

    public ulong Fixed64()
    {
        Expect(WireType.Fixed64);
        int start = Advance(sizeof(ulong));
        return BinaryPrimitives.ReadUInt64LittleEndian(_bytes[start..]);
    }

    /// <summary>
    /// Reads a string. Returns <see langword="null"/> for an empty one, because ids and addresses represent "none" that way.
    /// </summary>
    public string? String(StringCache? cache)
    {
        ReadOnlySpan<byte> utf8 = _bytes[Bytes()];
        if (utf8.IsEmpty)
        {
            return null;
        }

        if (cache is not null && cache.TryFind(utf8, out string? cached))
        {
            return cached;
        }

        if (!Utf8.IsValid(utf8))
        {
            Fail("a string is not valid UTF-8");
        }

        string text = Encoding.UTF8.GetString(utf8);
        cache?.Add(utf8, text);
        return text;
    }

    /// <summary>Reads a server's id; none if the string is empty.</summary>
    public ServerId Id(StringCache? cache)
    {
        int start = _position;
        string? text = String(cache);
        if (_position - start > Limits.ServerIdBytesMax + 2)
        {
            Fail($"a server's id has more than {Limits.ServerIdBytesMax} bytes");
        }

        return new(text!);
    }

    /// <summary>Returns the range of the field's bytes.</summary>
    public Range Bytes()
    {
        Expect(WireType.Bytes);
        ulong length = Varint();
        if (length > (ulong)(_bytes.Length - _position))
        {
            Fail("a length exceeds the end of the message");
        }

        int start = Advance((int)length);
        return start.._position;
    }

    /// <summary>Skips a field that this version does not know.</summary>
    public void Skip()
    {
        switch (_type)
        {
            case WireType.Varint:
                _ = Varint();
                break;
            case WireType.Fixed64:
                _ = Advance(sizeof(ulong));
                break;
            case WireType.Bytes:
                _ = Bytes();
                break;
            case WireType.Fixed32:
                _ = Advance(sizeof(uint));
                break;
            default:
                Fail("a field has an unknown type");
                break;
        }
    }

    [DoesNotReturn]
    public static void Fail(string reason) => throw new WireFormatException(reason);

    private readonly void Expect(WireType type)
    {
        if (_type != type)
        {
            Fail("a field has the wrong type");
        }
    }

    /// <summary>Skips bytes, and returns the position of the first.</summary>
    public int Advance(int count)
    {
        int start = _position;
        if (count > _bytes.Length - start)
        {
            Fail("the message ends in the middle of a field");
        }

        _position = start + count;
        return start;
    }

    public ulong Varint()
    {
        if (_position < _bytes.Length && _bytes[_position] < 0x80)
        {
            return _bytes[_position++];
        }

        ulong value = 0;
        for (int shift = 0; shift < 64; shift += 7)
        {
            byte next = _bytes[Advance(1)];
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
            {
                return value;
            }
        }

        Fail("a varint is too long");
        return 0;
    }
}
