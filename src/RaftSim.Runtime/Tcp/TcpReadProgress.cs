namespace RaftSim.Runtime;

/// <summary>
/// Detects read timeouts on a connection's first frame, or on the remainder of a partial frame. The reader only updates
/// counters, and a transport timer compares them, so the read path does not need the clock.
/// </summary>
/// <param name="startedAt">The start time, as a timestamp of the transport's clock.</param>
internal sealed class TcpReadProgress(long startedAt)
{
    // The minimum progress that a large frame must make per timeout period.
    private const long MinProgressBytes = 64 << 10;

    private bool _isExpecting;
    private bool _hasKeepAlive;
    private long _frames;
    private long _bytes;

    // Only the timer uses these.
    private bool _wasExpecting;
    private long _seenFrames;
    private long _seenBytes;
    private long _expectingSince;

    /// <summary>Whether a message or a keepalive has arrived.</summary>
    public bool HasFrame => Volatile.Read(ref _frames) > 0 || Volatile.Read(ref _hasKeepAlive);

    /// <summary>The time when a frame was last observed, as a timestamp of the transport's clock.</summary>
    public long LastActive { get; private set; } = startedAt;

    /// <summary>Reports that the reader begins to wait for bytes.</summary>
    /// <param name="isInFrame">Whether a frame is partially received.</param>
    public void OnWaiting(bool isInFrame) => Volatile.Write(ref _isExpecting, isInFrame || !HasFrame);

    /// <summary>
    /// Reports that the reader has received bytes. Until it waits again, any delay is not attributed to the peer.
    /// </summary>
    public void OnBytesReceived(int bytes)
    {
        Volatile.Write(ref _isExpecting, false);
        Volatile.Write(ref _bytes, _bytes + bytes);
    }

    /// <summary>Reports that the reader has received a complete frame.</summary>
    public void OnFrameReceived() => Volatile.Write(ref _frames, _frames + 1);

    /// <summary>Reports a keepalive, after which the connection still counts as idle.</summary>
    public void OnKeepAliveReceived() => Volatile.Write(ref _hasKeepAlive, true);

    /// <summary>Whether expected data has not arrived within the timeout. Called periodically, never concurrently.</summary>
    public bool PollTimeout(TimeProvider time, TimeSpan timeout)
    {
        long now = time.GetTimestamp();
        bool isExpecting = Volatile.Read(ref _isExpecting);
        long frames = Volatile.Read(ref _frames);
        long bytes = Volatile.Read(ref _bytes);
        bool hasNewFrame = frames != _seenFrames;
        if (hasNewFrame)
        {
            LastActive = now;
        }

        if (!isExpecting || !_wasExpecting || hasNewFrame || bytes - _seenBytes >= MinProgressBytes)
        {
            _wasExpecting = isExpecting;
            _seenFrames = frames;
            _seenBytes = bytes;
            _expectingSince = now;
            return false;
        }

        return time.GetElapsedTime(_expectingSince, now) >= timeout;
    }
}
