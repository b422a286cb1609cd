using System.Buffers;
using System.Buffers.Binary;
using RaftSim.Server;
using RaftSim.Wire;

namespace RaftSim.Runtime;

/// <summary>
/// Buffers outgoing frames contiguously, so that all queued frames are sent in one call. A frame begins with the length of
/// the body and its CRC-32C, four bytes each, little endian. The body follows, as <see cref="WireCodec"/> writes it.
/// </summary>
internal sealed class TcpFrameBuffer : IBufferWriter<byte>
{
    /// <summary>The number of bytes before each body.</summary>
    public const int HeaderBytes = 8;

    // A buffer that has grown beyond this in a burst is released afterwards.
    private const int RetainedBytesMax = 1 << 20;

    private byte[] _bytes = [];
    private int _length;

    /// <summary>The number of bytes in the buffer.</summary>
    public int Length => _length;

    /// <summary>The number of frames in the buffer, without keepalives.</summary>
    public int Frames { get; private set; }

    /// <summary>The content of the buffer.</summary>
    public ReadOnlyMemory<byte> Written => _bytes.AsMemory(0, _length);

    /// <summary>
    /// Adds a frame without its checksum. Throws <see cref="ArgumentException"/> when the message cannot be encoded.
    /// </summary>
    public void Append(in Envelope envelope)
    {
        int start = _length;
        try
        {
            _ = GetSpan(HeaderBytes);
            _length += HeaderBytes;
            WireCodec.Encode(envelope, this);
        }
        catch
        {
            _length = start;
            throw;
        }

        BinaryPrimitives.WriteInt32LittleEndian(_bytes.AsSpan(start), _length - start - HeaderBytes);
        Frames++;
    }

    /// <summary>Adds a keepalive, which is a frame with an empty body.</summary>
    public void AppendKeepAlive()
    {
        GetSpan(HeaderBytes)[..HeaderBytes].Clear();
        _length += HeaderBytes;
    }

    /// <summary>
    /// Writes the checksums. <see cref="Append"/> does not do this, because it runs on the server's loop thread.
    /// </summary>
    public void WriteChecksums()
    {
        for (int at = 0; at < _length;)
        {
            Span<byte> frame = _bytes.AsSpan(at, _length - at);
            int length = BinaryPrimitives.ReadInt32LittleEndian(frame);
            uint checksum = Crc32C.Compute(frame.Slice(HeaderBytes, length));
            BinaryPrimitives.WriteUInt32LittleEndian(frame[sizeof(int)..], checksum);
            at += HeaderBytes + length;
        }
    }

    /// <summary>Empties the buffer.</summary>
    public void Clear()
    {
        _length = 0;
        Frames = 0;
        if (_bytes.Length > RetainedBytesMax)
        {
            _bytes = [];
        }
    }

    /// <inheritdoc/>
    public void Advance(int count) => _length += count;

    /// <inheritdoc/>
    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        Reserve(Math.Max(sizeHint, 1));
        return _bytes.AsMemory(_length);
    }

    /// <inheritdoc/>
    public Span<byte> GetSpan(int sizeHint = 0)
    {
        Reserve(Math.Max(sizeHint, 1));
        return _bytes.AsSpan(_length);
    }

    private void Reserve(int count)
    {
        if (_bytes.Length - _length < count)
        {
            Array.Resize(ref _bytes, Math.Max(Math.Max(_bytes.Length * 2, 4 << 10), _length + count));
        }
    }
}
