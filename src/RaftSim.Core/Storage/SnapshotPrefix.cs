using System.Buffers.Binary;

namespace RaftSim.Storage;

/// <summary>
/// Incrementally reads a length-prefixed section of a snapshot: a 4-byte length, then that many bytes. The manifest comes first,
/// then the client sessions in the same form, then the state machine's content. The length is untrusted, so the buffer grows only
/// with the bytes that arrive.
/// </summary>
/// <param name="name">The section's name, for <see cref="Error"/>.</param>
/// <param name="bytesMax">No server ever writes a longer section, so a larger length means corruption.</param>
/// <param name="retainedMax">A longer section is consumed but discarded.</param>
internal sealed class SnapshotPrefix(string name = "manifest", int bytesMax = 64 << 20, int retainedMax = int.MaxValue)
{
    internal const int LengthBytes = sizeof(int);

    internal const string TruncatedError = "the snapshot ends inside its manifest";

    private byte[] _bytes = new byte[LengthBytes];
    private int _length = LengthBytes;
    private int _read;

    /// <summary>Returns the prefix for <paramref name="bytes"/>: their length, then the bytes.</summary>
    internal static byte[] Of(ReadOnlySpan<byte> bytes)
    {
        byte[] prefix = new byte[LengthBytes + bytes.Length];
        BinaryPrimitives.WriteInt32LittleEndian(prefix, bytes.Length);
        bytes.CopyTo(prefix.AsSpan(LengthBytes));
        return prefix;
    }

    /// <summary>Whether the prefix is complete.</summary>
    internal bool IsComplete { get; private set; }

    /// <summary>The validation error; <see langword="null"/> if nothing has been found so far.</summary>
    internal string? Error { get; private set; }

    /// <summary>The prefix without its length; empty until it is complete.</summary>
    internal ReadOnlyMemory<byte> Bytes => IsComplete ? _bytes.AsMemory(LengthBytes) : default;

    /// <summary>Whether the section is too long to be retained. <see cref="Bytes"/> is then empty.</summary>
    internal bool IsDiscarded => _length - LengthBytes > retainedMax;

    /// <summary>
    /// Consumes the part of the content that belongs to the prefix, or all of it if the prefix is corrupt. Returns how many bytes
    /// were consumed.
    /// </summary>
    internal int Consume(ReadOnlySpan<byte> content)
    {
        int consumed = 0;
        while (!IsComplete && Error is null && consumed < content.Length)
        {
            int length = Math.Min(content.Length - consumed, _length - _read);
            if (!IsDiscarded)
            {
                Retain(content.Slice(consumed, length));
            }

            consumed += length;
            _read += length;
            if (_read == LengthBytes)
            {
                int bytes = BinaryPrimitives.ReadInt32LittleEndian(_bytes);
                if (bytes < 0 || bytes > bytesMax)
                {
                    Error = $"the snapshot's {name} cannot have {bytes} bytes";
                    break;
                }

                _length = LengthBytes + bytes;
            }

            IsComplete = _read == _length;
        }

        return Error is null ? consumed : content.Length;
    }

    private void Retain(ReadOnlySpan<byte> next)
    {
        if (_read + next.Length > _bytes.Length)
        {
            Array.Resize(ref _bytes, (int)Math.Min(_length, Math.Max(_read + next.Length, 2L * _bytes.Length)));
        }

        next.CopyTo(_bytes.AsSpan(_read));
    }
}
