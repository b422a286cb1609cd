using Microsoft.Win32.SafeHandles;

namespace RaftSim.Runtime;

/// <summary>
/// Syncs a file in the background while it grows. One large sync at the end would take longer, and stall a server on the
/// same disk.
/// </summary>
internal sealed class BackgroundFileSync(FileStream file)
{
    private const long SyncBytes = 1 << 20;

    private readonly SafeFileHandle _handle = file.SafeFileHandle;
    private long _syncedAt;

    /// <summary>The latest sync. A failed one is never replaced, because the OS reports an fsync error only once.</summary>
    public Task LastSync { get; private set; } = Task.CompletedTask;

    /// <summary>Records the number of bytes written so far, and starts a sync if enough have accumulated.</summary>
    public void RecordLength(long length)
    {
        if (LastSync.IsCompletedSuccessfully && Math.Abs(length - _syncedAt) >= SyncBytes)
        {
            _syncedAt = length;
            LastSync = Task.Run(() => FileSync.Sync(_handle, file.Name));
        }
    }
}
