namespace RaftSim.Grpc;

/// <summary>Limits the memory that all calls of a web server hold for one purpose. Thread-safe.</summary>
/// <remarks>
/// Not a <c>ConcurrencyLimiter</c>: its leases are released whole, whereas a call releases its bytes incrementally.
/// </remarks>
/// <param name="bytesMax">The limit.</param>
/// <param name="whole">The parent budget, which reservations also count against.</param>
internal sealed class ByteBudget(long bytesMax, ByteBudget? whole = null)
{
    private long _held;

    /// <summary>The number of bytes reserved.</summary>
    public long Held => Volatile.Read(ref _held);

    /// <summary>Reserves bytes; false if that would exceed the limit.</summary>
    public bool TryTake(long bytes)
    {
        if (bytes == 0 || (Interlocked.Add(ref _held, bytes) <= bytesMax && whole?.TryTake(bytes) != false))
        {
            return true;
        }

        Interlocked.Add(ref _held, -bytes);
        return false;
    }

    /// <summary>Releases bytes.</summary>
    public void Return(long bytes)
    {
        if (bytes != 0)
        {
            Interlocked.Add(ref _held, -bytes);
            whole?.Return(bytes);
        }
    }

    /// <summary>Creates a child budget that may use half of this budget.</summary>
    public ByteBudget Half() => new(bytesMax / 2, this);
}
