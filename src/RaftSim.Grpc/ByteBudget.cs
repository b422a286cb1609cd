namespace RaftSim.Grpc;

/// <summary>Counts the memory that all calls of a web server hold for one purpose. Thread-safe.</summary>
/// <remarks>Not a <c>ConcurrencyLimiter</c>: its leases are released whole, and a call returns its bytes in parts.</remarks>
/// <param name="bytesMax">The limit.</param>
/// <param name="whole">The budget of which this one is a share.</param>
internal sealed class ByteBudget(long bytesMax, ByteBudget? whole = null)
{
    private long _held;

    /// <summary>The number of bytes held.</summary>
    public long Held => Volatile.Read(ref _held);

    /// <summary>Holds bytes; false if they do not fit.</summary>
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

    /// <summary>Creates a share that may hold half of this budget.</summary>
    public ByteBudget Half() => new(bytesMax / 2, this);
}
