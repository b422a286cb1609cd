namespace RaftSim.DotNext;

/// <summary>
/// An append that the server loop has submitted to DotNext. The loop blocks until the entry is in the log or is rejected, which
/// takes no longer than an in-memory write.
/// </summary>
internal sealed class PendingAppend
{
    private readonly TaskCompletionSource<long> _index = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Reports that the entry is in the log.</summary>
    public void Accept(long index) => _index.TrySetResult(index);

    /// <summary>Ends the wait. Without an earlier <see cref="Accept"/>, the entry was rejected.</summary>
    public void Close() => _index.TrySetResult(0);

    /// <summary>Waits for the outcome. Returns the index, or 0 when the entry was rejected.</summary>
    public long Wait() => _index.Task.GetAwaiter().GetResult();
}
