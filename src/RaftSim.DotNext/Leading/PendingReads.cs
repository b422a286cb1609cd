namespace RaftSim.DotNext;

/// <summary>The linearizable reads that wait until a majority has confirmed the leader (dissertation §6.4).</summary>
/// <param name="confirm">Begins a round of heartbeats. Its result says whether it has succeeded.</param>
internal sealed class PendingReads(Func<Task<bool>> confirm)
{
    private readonly List<ulong> _reads = [];

    // The round that confirms the first reads, and their number. Reads that arrive during a round need the next one.
    private Task<bool>? _round;
    private int _roundReads;

    /// <summary>Adds a read.</summary>
    public void Add(ulong context) => _reads.Add(context);

    /// <summary>
    /// Returns the reads that have been confirmed, and begins a round for the others. The reads of a round that has failed
    /// are part of the next one.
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
