using RaftSim.Storage;

namespace RaftSim.Server;

/// <summary>Counts the operations of a disk, to notice when it hangs.</summary>
internal sealed class WatchedDisk(IDisk disk) : IDisk
{
    private int _underWay;
    private MonoTime? _silentSince;

    long? IDisk.FreeBytes => disk.FreeBytes;

    public void Submit(in DiskOp op)
    {
        _underWay++;
        disk.Submit(op);
    }

    public void NoteCompleted() => (_underWay, _silentSince) = (_underWay - 1, null);

    /// <summary>Returns for how long operations have waited and none has completed. That counts from an earlier call.</summary>
    public Duration SilenceAt(MonoTime now) => _underWay > 0 ? now - (_silentSince ??= now) : Duration.Zero;
}
