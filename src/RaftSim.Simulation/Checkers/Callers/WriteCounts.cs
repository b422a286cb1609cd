namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Requires that a write takes effect at most once, and a rejected one never. If clients sent identical writes, it is unknown
/// whose write is in the log, but the maximum count is still known.
/// </summary>
/// <param name="checker">The name of the checker that reports a violation.</param>
internal sealed class WriteCounts(string checker)
{
    // For each write: how often it may still take effect.
    private readonly Lookup<string, int> _left = new();

    /// <summary>Counts a request.</summary>
    public void Sent(string write) => _left[write] = _left.TryFind(write, out int left) ? left + 1 : 1;

    /// <summary>Counts a log entry for the write, or a reply that rejected it.</summary>
    public void Settled(string write)
    {
        if (!_left.TryFind(write, out int left) || left == 0)
        {
            throw new ViolationException(checker, $"{write} is in the log more often than it was sent and not refused");
        }

        _left[write] = left - 1;
    }
}
