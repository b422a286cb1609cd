namespace RaftSim.Autopilot;

/// <summary>A failed server that keeps its place in the Raft configuration, because it may only be rebooting.</summary>
/// <param name="Server">The server.</param>
/// <param name="Delay">The cluster's prune delay.</param>
/// <param name="Remaining">The part of it that has not passed.</param>
internal sealed record DelayedRemoval(ServerId Server, Duration Delay, Duration Remaining)
{
    /// <summary>The same text in every round, so that it is reported once.</summary>
    public string Reason => $"it may return within PruneDelay {Delay}";
}
