namespace RaftSim.Cli.Campaigns;

/// <summary>Distinguishes a run that hangs from one that is only slow because the machine is busy.</summary>
internal static class HangDetector
{
    private const int WallClockFactor = 10;

    /// <summary>
    /// Whether a run has made no progress for too long: either the timeout has elapsed and the process has used half of it as CPU
    /// time, or ten times the timeout has elapsed.
    /// </summary>
    /// <param name="timeout">The timeout.</param>
    /// <param name="waited">The time without progress.</param>
    /// <param name="cpuTime">The CPU time that the process has used during this time.</param>
    public static bool IsHung(TimeSpan timeout, TimeSpan waited, TimeSpan cpuTime) =>
        waited >= timeout && (cpuTime >= timeout / 2 || waited >= timeout * WallClockFactor);
}
