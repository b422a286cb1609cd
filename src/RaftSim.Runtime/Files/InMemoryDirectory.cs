using RaftSim.Storage;

namespace RaftSim.Runtime;

/// <summary>
/// An in-memory data directory, used by one server at a time on that server's thread. The content survives a restart of the
/// server within the same process.
/// </summary>
internal sealed class InMemoryDirectory(MemoryDisk disk, Action<DiskCompletion> completed) : IDisk
{
    /// <inheritdoc/>
    public void Submit(in DiskOp op)
    {
        disk.Submit(op);
        while (disk.TryTakeCompletion(out DiskCompletion completion))
        {
            // The completion is queued as an input, so the server handles it in its next loop iteration.
            completed(completion);
        }
    }
}
