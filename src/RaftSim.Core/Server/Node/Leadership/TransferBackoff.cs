namespace RaftSim.Server;

/// <summary>
/// Spaces out this server's transfers to the same voter, across terms. Whether a transfer failed or the voter lost leadership
/// again makes no difference: both interrupt writes.
/// </summary>
/// <param name="interval">Autopilot's reconcile interval.</param>
internal sealed class TransferBackoff(Duration interval)
{
    // In intervals. By default, the backoff doubles from 20 s to 320 s, and is reset after 15 minutes without a transfer.
    public const int BackoffMax = 32;
    private const int BackoffMin = 2;
    private const int ResetAfter = 90;

    private readonly SortedDictionary<ServerId, (MonoTime At, int Backoff)> _latest = [];

    public void Clear() => _latest.Clear();

    public void RecordTransfer(ServerId target, MonoTime now)
    {
        int backoff = BackoffMin;
        if (_latest.TryGetValue(target, out (MonoTime At, int Backoff) latest) && now - latest.At < interval * ResetAfter)
        {
            backoff = Math.Min(2 * latest.Backoff, BackoffMax);
        }

        _latest[target] = (now, backoff);
    }

    /// <summary>Returns the time until the next transfer is allowed; not positive if it is allowed now.</summary>
    public Duration Remaining(ServerId target, MonoTime now) =>
        _latest.TryGetValue(target, out (MonoTime At, int Backoff) latest)
            ? (interval * latest.Backoff) - (now - latest.At)
            : Duration.Zero;
}
