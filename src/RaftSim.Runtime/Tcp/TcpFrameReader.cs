using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;

namespace RaftSim.Runtime;

/// <summary>
/// Splits the bytes that arrive on a connection into the bodies of frames. It performs no I/O: the caller fills
/// <see cref="ReceiveBuffer"/>. Each body has its own array, because log entries remain slices of it permanently.
/// </summary>
/// <remarks>
/// The length in a header is untrusted, so the reader preallocates at most the size of the largest frame that this connection
/// has delivered. A longer body is collected in blocks and copied once it is complete. All others are read directly into their
/// array.
/// </remarks>
/// <param name="memory">Limits the memory of an incomplete frame.</param>
internal sealed class TcpFrameReader(TcpFrameMemory.Account memory)
{
    private const int BufferBytesMin = 4 << 10;
    private const int BufferBytesMax = 64 << 10;
    private const int GrowthFactor = 4;

    private byte[] _buffer = GC.AllocateUninitializedArray<byte>(BufferBytesMin);
    private int _start;
    private int _end;

    // The body that is being received. Its length is 0 if there is none, and its array is null while it is collected in
    // blocks.
    private int _length;
    private int _filled;
    private uint _checksum;
    private byte[]? _body;
    private bool _hasReservation;

    private int _largestFrame = BufferBytesMin;

    /// <summary>The error in the stream. After an error nothing can be read from it.</summary>
    public string? Error { get; private set; }

    /// <summary>Whether a frame is partially received.</summary>
    public bool IsInFrame => _length > 0 || _end > _start;

    /// <summary>The buffer for the next receive; never empty after <see cref="TryTake"/> has returned false.</summary>
    public Memory<byte> ReceiveBuffer => _length == 0 ? _buffer.AsMemory(_end) : BodyRemainder;

    private Memory<byte> BodyRemainder => _body?.AsMemory(_filled) ?? BlockRemainder();

    /// <summary>Reports the number of bytes that were written to <see cref="ReceiveBuffer"/>.</summary>
    public void Advance(int count)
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
    /// Returns the next complete body, which is empty for a keepalive; false when more bytes are needed, or there is an
    /// <see cref="Error"/>.
    /// </summary>
    public bool TryTake([NotNullWhen(true)] out byte[]? body)
    {
        body = null;
        if (Error is not null)
        {
            return false;
        }
        bool hasBody = _length != 0 || TryStartBody();
        if (!hasBody || !IsComplete())
        {
            return false;
        }

        body = _body ?? JoinBlocks();
        _body = null;
        _length = 0;
        if (_hasReservation)
        {
            _hasReservation = false;
            memory.Release();
        }

        if (Crc32C.Compute(body) == _checksum)
        {
            _largestFrame = Math.Max(_largestFrame, body.Length);
            return true;
        }

        Error = "a frame has a wrong checksum";
        body = null;
        return false;
    }

    private bool TryStartBody()
    {
        int available = _end - _start;
        if (available < TcpFrameBuffer.HeaderBytes)
        {
            CompactBuffer(available);
            return false;
        }

        uint length = BinaryPrimitives.ReadUInt32LittleEndian(_buffer.AsSpan(_start));
        if (length > Limits.MessageBytesMax)
        {
            Error = $"a frame of {length} bytes";
            return false;
        }

        _checksum = BinaryPrimitives.ReadUInt32LittleEndian(_buffer.AsSpan(_start + sizeof(uint)));
        _start += TcpFrameBuffer.HeaderBytes;
        _length = (int)length;
        _filled = 0;
        ReadOnlySpan<byte> buffered = _buffer.AsSpan(_start, Math.Min(_end - _start, _length));
        _start += buffered.Length;
        if (buffered.Length < _length && _length > _largestFrame)
        {
            return TryStartBlocks(buffered);
        }

        if (buffered.Length < _length && !CheckReserved(memory.TryReserve(_length)))
        {
            return false;
        }

        _body = GC.AllocateUninitializedArray<byte>(_length);
        buffered.CopyTo(_body);
        _filled = buffered.Length;
        return true;
    }

    // Moves the remaining bytes to the front, so that there is always space after them. A full buffer grows.
    private void CompactBuffer(int available)
    {
        byte[] buffer = _end == _buffer.Length && _buffer.Length < BufferBytesMax
            ? GC.AllocateUninitializedArray<byte>(_buffer.Length * GrowthFactor)
            : _buffer;
        _buffer.AsSpan(_start, available).CopyTo(buffer);
        _buffer = buffer;
        _start = 0;
        _end = available;
    }

    private bool TryStartBlocks(ReadOnlySpan<byte> buffered)
    {
        while (CheckReserved(memory.TryAddBlock()))
        {
            int count = Math.Min(buffered.Length, TcpFrameMemory.BlockBytes);
            buffered[..count].CopyTo(memory.Blocks[^1]);
            buffered = buffered[count..];
            _filled += count;
            if (buffered.IsEmpty)
            {
                return true;
            }
        }

        return false;
    }

    private bool IsComplete()
    {
        if (_filled == _length)
        {
            return true;
        }

        if (_body is null && _filled == memory.Blocks.Count * TcpFrameMemory.BlockBytes)
        {
            _ = CheckReserved(memory.TryAddBlock());
        }

        return false;
    }

    // Returns the rest of the last block, but nothing after the end of the body.
    private Memory<byte> BlockRemainder()
    {
        int at = _filled % TcpFrameMemory.BlockBytes;
        return memory.Blocks[^1].AsMemory(at, Math.Min(TcpFrameMemory.BlockBytes - at, _length - _filled));
    }

    private byte[] JoinBlocks()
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

    private bool CheckReserved(bool isReserved)
    {
        _hasReservation |= isReserved;
        if (!isReserved)
        {
            Error ??= "its buffer was needed for other connections";
        }
        return isReserved;
    }
}
