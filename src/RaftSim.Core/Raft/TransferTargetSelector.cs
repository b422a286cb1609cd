namespace RaftSim.Raft;

/// <summary>Chooses the target of a leadership transfer by the followers' progress.</summary>
internal static class TransferTargetSelector
{
    /// <summary>Returns the candidate with the highest match index; <see langword="null"/> if there is no candidate.</summary>
    public static ServerId? Choose(IEnumerable<ProgressStatus> candidates, Duration heartbeatInterval)
    {
        ProgressStatus? best = null;
        foreach (ProgressStatus candidate in candidates)
        {
            if (best is null || IsBetter(candidate, best.Value, heartbeatInterval))
            {
                best = candidate;
            }
        }

        return best?.Server;
    }

    private static bool IsBetter(ProgressStatus one, ProgressStatus other, Duration heartbeatInterval)
    {
        if (one.Match != other.Match)
        {
            return one.Match > other.Match;
        }

        // In an idle cluster, a server that has just died still has the whole log. Replies to the same heartbeat count as
        // equally recent, or the farthest server would always win.
        return other.LastContact is null
            ? one.LastContact is not null
            : one.LastContact - other.LastContact > heartbeatInterval / 2;
    }
}
