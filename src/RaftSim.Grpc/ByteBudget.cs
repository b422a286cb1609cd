namespace RaftSim.Grpc;

/// <summary>Counts the memory that all calls of a web server hold for one purpose. Thread-safe.</summary>
/// <param name="bytesMax">The limit.</param>
internal sealed class ByteBudget(long bytesMax)
{
    private long _held;

    /// <summary>The number of bytes held.</summary>
    public long Held => Volatile.Read(ref _held);

    /// <summary>Holds bytes; false if they do not fit.</summary>
    public bool TryTake(long bytes)
    {
        if (bytes == 0 || Interlocked.Add(ref _held, bytes) <= bytesMax)
        {
            return true;
        }

        Return(bytes);
        return false;
    }

    /// <summary>Releases bytes.</summary>
    public void Return(long bytes)
    {
        if (bytes != 0)
        {
            Interlocked.Add(ref _held, -bytes);
        }
    }
}
