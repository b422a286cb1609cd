using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;

namespace RaftSim.Runtime;

/// <summary>
/// Splits the bytes that arrive on a connection into the bodies of frames. It performs no I/O: the caller fills
/// <see cref="Space"/>. Each body has its own array, because log entries remain slices of it permanently.
/// </summary>
/// <remarks>
/// The length in a header is untrusted, so the reader preallocates at most the size of the largest frame that this connection
/// has delivered. A longer body is collected in blocks and copied once it is complete. All others are read directly into their
/// array.
/// </remarks>
/// <param name="memory">Limits the memory of an incomplete frame.</param>
internal sealed class TcpFrameReader(TcpFrameMemory.Share memory)
{
    private const int BufferBytesMin = 4 << 10;
    private const int BufferBytesMax = 64 << 10;
    private const int Growth = 4;

    private byte[] _buffer = GC.AllocateUninitializedArray<byte>(BufferBytesMin);
    private int _start;
    private int _end;

    // The body that is being received. Its length is 0 without one, and its array is null while it is collected in
    // blocks.
    private int _length;
    private int _filled;
    private uint _checksum;
    private byte[]? _body;
    private bool _isHolding;

    private int _longest = BufferBytesMin;

    /// <summary>The error in the stream. After an error nothing can be read from it.</summary>
    public string? Fault { get; private set; }

    /// <summary>Whether a frame is partially received.</summary>
    public bool IsInFrame => _length > 0 || _end > _start;

    /// <summary>The buffer for the next receive; never empty after <see cref="TryTake"/> has returned false.</summary>
    public Memory<byte> Space => _length == 0 ? _buffer.AsMemory(_end) : _body?.AsMemory(_filled) ?? BlockSpace();

    /// <summary>Reports the number of bytes that were written to <see cref="Space"/>.</summary>
    public void Filled(int count)
    {
        if (_length == 0)
        {
            _end += count;
        }
        else
        {
            _filled += count;
        }
    }

    /// <summary>
    /// Returns the next complete body; false when more bytes are needed, or there is a <see cref="Fault"/>.
    /// </summary>
    public bool TryTake([NotNullWhen(true)] out byte[]? body)
    {
        body = null;
        if (Fault is not null || (_length == 0 && !TryStartBody()) || !IsWhole())
        {
            return false;
        }

        body = _body ?? Gather();
        (_body, _length) = (null, 0);
        if (_isHolding)
        {
            _isHolding = false;
            memory.Release();
        }

        if (Crc32C.Compute(body) == _checksum)
        {
            _longest = Math.Max(_longest, body.Length);
            return true;
        }

        Fault = "a frame has a wrong checksum";
        body = null;
        return false;
    }

    private bool TryStartBody()
    {
        int available = _end - _start;
        if (available < TcpFrameBuffer.HeaderBytes)
        {
            MakeSpace(available);
            return false;
        }

        uint length = BinaryPrimitives.ReadUInt32LittleEndian(_buffer.AsSpan(_start));
        if (length is 0 or > Limits.MessageBytesMax)
        {
            Fault = $"a frame of {length} bytes";
            return false;
        }

        _checksum = BinaryPrimitives.ReadUInt32LittleEndian(_buffer.AsSpan(_start + sizeof(uint)));
        _start += TcpFrameBuffer.HeaderBytes;
        _length = (int)length;
        _filled = 0;
        ReadOnlySpan<byte> there = _buffer.AsSpan(_start, Math.Min(_end - _start, _length));
        _start += there.Length;
        if (there.Length < _length && _length > _longest)
        {
            return TryStartBlocks(there);
        }

        if (there.Length < _length && !TryHold(memory.TryHold(_length)))
        {
            return false;
        }

        _body = GC.AllocateUninitializedArray<byte>(_length);
        there.CopyTo(_body);
        _filled = there.Length;
        return true;
    }

    // Moves the remaining bytes to the front, so that there is always space after them. A full buffer grows.
    private void MakeSpace(int available)
    {
        byte[] buffer = _end == _buffer.Length && _buffer.Length < BufferBytesMax
            ? GC.AllocateUninitializedArray<byte>(_buffer.Length * Growth)
            : _buffer;
        _buffer.AsSpan(_start, available).CopyTo(buffer);
        (_buffer, _start, _end) = (buffer, 0, available);
    }

    private bool TryStartBlocks(ReadOnlySpan<byte> there)
    {
        while (TryHold(memory.TryAddBlock()))
        {
            int count = Math.Min(there.Length, TcpFrameMemory.BlockBytes);
            there[..count].CopyTo(memory.Blocks[^1]);
            there = there[count..];
            _filled += count;
            if (there.IsEmpty)
            {
                return true;
            }
        }

        return false;
    }

    private bool IsWhole()
    {
        if (_filled == _length)
        {
            return true;
        }

        if (_body is null && _filled == memory.Blocks.Count * TcpFrameMemory.BlockBytes)
        {
            _ = TryHold(memory.TryAddBlock());
        }

        return false;
    }

    // Returns the rest of the last block, but nothing after the end of the body.
    private Memory<byte> BlockSpace()
    {
        int at = _filled % TcpFrameMemory.BlockBytes;
        return memory.Blocks[^1].AsMemory(at, Math.Min(TcpFrameMemory.BlockBytes - at, _length - _filled));
    }

    private byte[] Gather()
    {
        byte[] body = GC.AllocateUninitializedArray<byte>(_length);
        int at = 0;
        foreach (byte[] block in memory.Blocks)
        {
            int count = Math.Min(block.Length, _length - at);
            block.AsSpan(0, count).CopyTo(body.AsSpan(at));
            at += count;
        }

        return body;
    }

    private bool TryHold(bool isHeld)
    {
        _isHolding |= isHeld;
        Fault ??= isHeld ? null : "its buffer was needed for other connections";
        return isHeld;
    }
}
