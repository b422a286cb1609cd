namespace RaftSim.DotNext;

/// <summary>Linearizable reads that are waiting for a majority to confirm leadership (dissertation §6.4).</summary>
/// <param name="confirm">Starts a heartbeat round and returns whether it succeeded.</param>
internal sealed class PendingReads(Func<Task<bool>> confirm)
{
    private readonly List<ulong> _reads = [];

    // The round in flight, and how many of the queued reads it covers. Reads that arrive during a round need the next one.
    private Task<bool>? _round;
    private int _roundReads;

    /// <summary>Adds a read.</summary>
    public void Add(ulong context) => _reads.Add(context);

    /// <summary>
    /// Returns the confirmed reads, and starts a round for the rest. The reads of a failed round are retried in the next one.
    /// </summary>
    public ulong[] TakeConfirmed()
    {
        if (_round is { IsCompleted: false })
        {
            return [];
        }

        ulong[] confirmed = _round is { Result: true } ? [.. _reads.Take(_roundReads)] : [];
        _reads.RemoveRange(0, confirmed.Length);
        _roundReads = _reads.Count;
        _round = _roundReads > 0 ? confirm() : null;
        return confirmed;
    }
}
