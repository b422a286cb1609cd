using RaftSim.Storage;

namespace RaftSim.Server;

/// <summary>Tracks in-flight disk operations to detect a stalled disk.</summary>
internal sealed class WatchedDisk(IDisk disk, ListeningClock listening, Duration electionTimeout) : IDisk
{
    private int _inFlight;
    private MonoTime? _stalledSince;

    public long? FreeBytes => disk.FreeBytes;

    public Duration HangTimeout => electionTimeout * 5;

    public void Submit(in DiskOp op)
    {
        _inFlight++;
        disk.Submit(op);
    }

    public void RecordCompletion()
    {
        _inFlight--;
        _stalledSince = null;
    }

    /// <summary>Whether the disk has completed none of its operations for <see cref="HangTimeout"/>.</summary>
    public bool IsHung(MonoTime now) => PollStall(now) >= HangTimeout;

    /// <summary>
    /// Returns how long operations have been in flight with none completing, measured from the first call that observed this.
    /// </summary>
    public Duration PollStall(MonoTime now)
    {
        if (_inFlight <= 0)
        {
            return Duration.Zero;
        }

        _stalledSince ??= now;
        return listening.Elapsed(_stalledSince.Value, now);
    }
}
