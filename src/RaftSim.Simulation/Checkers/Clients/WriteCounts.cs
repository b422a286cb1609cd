namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Requires that a write takes effect at most once, and a rejected one never. If clients sent identical writes, it is unknown
/// whose write is in the log, but the maximum count is still known.
/// </summary>
/// <param name="checker">The name of the checker that reports a violation.</param>
internal sealed class WriteCounts(string checker)
{
    // For each write: how often it may still take effect.
    private readonly Lookup<string, int> _remaining = new();

    /// <summary>Counts a request.</summary>
    public void Sent(string write) => _remaining[write] = _remaining.TryFind(write, out int remaining) ? remaining + 1 : 1;

    /// <summary>Counts a log entry for the write, or a reply that rejected it.</summary>
    public void Resolved(string write)
    {
        if (!_remaining.TryFind(write, out int remaining) || remaining == 0)
        {
            throw new ViolationException(checker, $"{write} is in the log more often than it was sent and not refused");
        }

        _remaining[write] = remaining - 1;
    }
}
