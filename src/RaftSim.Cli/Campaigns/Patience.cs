namespace RaftSim.Cli.Campaigns;

/// <summary>Distinguishes a run that hangs from one that is only slow because the machine is busy.</summary>
internal static class Patience
{
    private const int Longest = 10;

    /// <summary>
    /// Whether something has made no progress for too long. That is the case once the limit has passed and the process
    /// has computed for half of it, or once ten times the limit has passed.
    /// </summary>
    /// <param name="limit">The limit.</param>
    /// <param name="waited">The time without progress.</param>
    /// <param name="computed">The processor time that the process has used during this time.</param>
    public static bool IsOver(TimeSpan limit, TimeSpan waited, TimeSpan computed) =>
        waited >= limit && (computed >= limit / 2 || waited >= limit * Longest);
}
