using RaftSim.Autopilot;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// An independent implementation of the documented health rules, for the checkers. Source: docs/reference/AUTOPILOT.md, Rules.
/// </summary>
internal static class HealthRules
{
    /// <summary>
    /// Returns whether the cluster-wide values are consistent with the servers in the state, and whether each server's
    /// StableSince is consistent with the previous state.
    /// </summary>
    /// <param name="state">The state to check.</param>
    /// <param name="before">The previous state under the same leader; <see langword="null"/> for the first one.</param>
    /// <param name="wall">The leader's wall clock when the state was computed.</param>
    public static bool IsConsistent(AutopilotState state, AutopilotState? before, WallTime wall)
    {
        AutopilotServerState[] voters = [.. state.Servers.Where(one => one.State is RaftState.Leader or RaftState.Voter)];
        int healthy = voters.Count(one => one.Health.Healthy);
        return state.Servers.All(one => one.Health.StableSince == StableSince(one, before, wall))
            && state.Healthy == state.Servers.All(one => one.Health.Healthy)
            && state.FailureTolerance == Math.Max(0, healthy - ReferenceRules.Majority(voters.Length))
            && state.Voters.SequenceEqual(SortVoters(voters).Select(one => one.Server.Id));
    }

    /// <summary>Returns servers in the documented order of voters.</summary>
    public static IEnumerable<AutopilotServerState> SortVoters(IEnumerable<AutopilotServerState> servers) => servers
        .OrderByDescending(one => one.State == RaftState.Leader)
        .ThenByDescending(ReferenceRules.IsVoter)
        .ThenByDescending(one => one.Health.Healthy)
        .ThenBy(one => one.Health.Healthy ? one.Health.StableSince.UnixNanos : -one.Health.StableSince.UnixNanos)
        .ThenBy(one => one.Server.Id);

    private static WallTime StableSince(AutopilotServerState one, AutopilotState? before, WallTime wall) =>
        before?.Find(one.Server.Id)?.Health is { } old && old.Healthy == one.Health.Healthy ? old.StableSince : wall;

    /// <summary>
    /// Returns whether each server's health follows from its stats, the leader's stats and the settings. Returns true if the
    /// leader is not in the list, because then it is unknown what the stats were compared with.
    /// </summary>
    public static bool MatchesStats(AutopilotState state, AutopilotConfig config) =>
        state.Find(state.Leader) is not { } leader
        || state.Servers.All(one => one.Health.Healthy == IsHealthy(one, leader.Stats, config));

    private static bool IsHealthy(AutopilotServerState one, in ServerStats leader, AutopilotConfig config)
    {
        ServerStats stats = one.Stats;
        return leader.LastIndex > LogIndex.Zero
            && leader.LastTerm > Term.Zero
            && one.Server.NodeStatus == NodeStatus.Alive
            && stats.Divergence.Index == LogIndex.Zero
            && !stats.IsDiskStalled
            && stats.ApplyStall.Index == LogIndex.Zero
            && stats.StalledFor == Duration.Zero
            && stats.LastContact >= Duration.Zero
            && stats.LastContact <= config.LastContactThreshold
            && stats.LastTerm == leader.LastTerm
            && (stats.LastIndex >= leader.LastIndex || leader.LastIndex - stats.LastIndex <= config.MaxTrailingLogs);
    }
}
