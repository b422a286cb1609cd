namespace RaftSim.Cli.Campaigns;

/// <summary>Distinguishes a run that hangs from one that is only slow because the machine is busy.</summary>
internal static class Patience
{
    private const int Longest = 10;

    /// <summary>
    /// Whether a run has made no progress for too long: either the timeout has elapsed and the process has used half of it as CPU
    /// time, or ten times the timeout has elapsed.
    /// </summary>
    /// <param name="limit">The timeout.</param>
    /// <param name="waited">The time without progress.</param>
    /// <param name="computed">The CPU time that the process has used during this time.</param>
    public static bool IsOver(TimeSpan limit, TimeSpan waited, TimeSpan computed) =>
        waited >= limit && (computed >= limit / 2 || waited >= limit * Longest);
}
