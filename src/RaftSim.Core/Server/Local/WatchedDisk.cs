using RaftSim.Storage;

namespace RaftSim.Server;

/// <summary>Tracks in-flight disk operations to detect a stalled disk.</summary>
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

    /// <summary>
    /// Returns how long operations have been in flight with none completing, measured from the first call that observed this.
    /// </summary>
    public Duration SilenceAt(MonoTime now) => _underWay > 0 ? now - (_silentSince ??= now) : Duration.Zero;
}
