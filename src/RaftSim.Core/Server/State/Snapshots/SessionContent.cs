using System.Buffers.Binary;
using RaftSim.Wire;

namespace RaftSim.Server;

// Encodes client sessions and idempotency keys as the first part of a snapshot's content. Each session and each block of keys is
// length-prefixed, and a length of 0 ends the list.
internal static class SessionContent
{
    public const int LengthBytes = sizeof(int);

    /// <summary>Returns the list with its terminator. Each part is encoded only when it is read.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> PartsOf(IEnumerable<StoredSession> sessions, CapturedKeys keys) =>
        sessions.Select(Of).Concat(KeyBlocks.Encode(keys)).Append(Of(null));

    // Encodes a session with its length; null yields the zero-length terminator.
    private static ReadOnlyMemory<byte> Of(StoredSession? session)
    {
        ReadOnlySpan<byte> body = session is null ? default : SessionMap.Encode(session);
        byte[] bytes = new byte[LengthBytes + body.Length];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, body.Length);
        body.CopyTo(bytes.AsSpan(LengthBytes));
        return bytes;
    }
}

/// <summary>Reads captured sessions and keys, then a captured state.</summary>
internal sealed class SessionSource(IEnumerable<ReadOnlyMemory<byte>> parts, ISnapshotSource inner) : ISnapshotSource
{
    private readonly IEnumerator<ReadOnlyMemory<byte>> _parts = parts.GetEnumerator();
    private ReadOnlyMemory<byte> _encoded;

    public int Read(Span<byte> buffer)
    {
        if (_encoded.IsEmpty && _parts.MoveNext())
        {
            _encoded = _parts.Current;
        }

        if (_encoded.IsEmpty)
        {
            return inner.Read(buffer);
        }

        int length = Math.Min(_encoded.Length, buffer.Length);
        _encoded.Span[..length].CopyTo(buffer);
        _encoded = _encoded[length..];
        return length;
    }

    public void Dispose()
    {
        _parts.Dispose();
        inner.Dispose();
    }
}
