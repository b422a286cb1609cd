namespace RaftSim.Http;

/// <summary>
/// A timeout for bytes from a client. It counts the ticks of a timer, so that a pause of this process counts as one tick. A
/// single timer would expire after the pause, before the bytes that have arrived meanwhile are read.
/// </summary>
internal sealed class ReceiveTimeout : IDisposable
{
    private const int Ticks = 10;

    private readonly CancellationTokenSource _expired = new();
    private readonly ITimer _timer;
    private int _ticks;

    public ReceiveTimeout(TimeSpan timeout, TimeProvider time)
    {
        TimeSpan period = TimeSpan.FromMilliseconds(Math.Ceiling(timeout.TotalMilliseconds / Ticks));
        _timer = time.CreateTimer(static state => ((ReceiveTimeout)state!).Tick(), this, period, period);
    }

    /// <summary>Cancelled when the timeout expires.</summary>
    public CancellationToken Token => _expired.Token;

    /// <inheritdoc/>
    public void Dispose()
    {
        _timer.Dispose();
        _expired.Dispose();
    }

    private void Tick()
    {
        try
        {
            if (Interlocked.Increment(ref _ticks) == Ticks)
            {
                _expired.Cancel();
            }
        }
        catch (ObjectDisposedException)
        {
            // The bytes have arrived just in time.
        }
    }
}
