namespace RaftSim.Grpc;

/// <summary>Limits the memory that all calls of a web server hold for one purpose. Thread-safe.</summary>
/// <remarks>
/// Not a <c>ConcurrencyLimiter</c>: its leases are released whole, whereas a call releases its bytes incrementally.
/// </remarks>
/// <param name="bytesMax">The limit.</param>
/// <param name="parent">The parent budget, which reservations also count against.</param>
internal sealed class ByteBudget(long bytesMax, ByteBudget? parent = null)
{
    private long _reserved;

    /// <summary>The number of bytes reserved.</summary>
    public long Reserved => Volatile.Read(ref _reserved);

    /// <summary>Reserves bytes; false if that would exceed the limit.</summary>
    public bool TryReserve(long bytes)
    {
        if (bytes == 0)
        {
            return true;
        }

        long total = Interlocked.Add(ref _reserved, bytes);
        if (total <= bytesMax && (parent?.TryReserve(bytes) ?? true))
        {
            return true;
        }

        Interlocked.Add(ref _reserved, -bytes);
        return false;
    }

    /// <summary>Releases bytes.</summary>
    public void Release(long bytes)
    {
        if (bytes != 0)
        {
            Interlocked.Add(ref _reserved, -bytes);
            parent?.Release(bytes);
        }
    }

    /// <summary>Creates a child budget that may use half of this budget.</summary>
    public ByteBudget HalfShare() => new(bytesMax / 2, this);
}
