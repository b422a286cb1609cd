namespace RaftSim.Storage;

/// <summary>
/// Copies payloads out of a read buffer, so that the buffer can be reused. Small ones share an array, which is freed with the
/// last of them.
/// </summary>
internal sealed class PayloadCopier
{
    private const int SharedBytes = 8 << 10;

    private byte[] _shared = [];
    private int _used;

    /// <summary>Returns an immutable copy.</summary>
    public ReadOnlyMemory<byte> Copy(ReadOnlySpan<byte> payload)
    {
        if (payload.Length > SharedBytes / 8)
        {
            return payload.ToArray();
        }

        if (_shared.Length - _used < payload.Length)
        {
            _shared = new byte[SharedBytes];
            _used = 0;
        }

        Memory<byte> copy = _shared.AsMemory(_used, payload.Length);
        payload.CopyTo(copy.Span);
        _used += payload.Length;
        return copy;
    }
}
