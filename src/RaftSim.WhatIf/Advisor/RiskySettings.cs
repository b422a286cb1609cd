using RaftSim.Autopilot;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.WhatIf.Advisor;

/// <summary>
/// Warns about useless or dangerous settings. Three or five servers with the defaults get no warning.
/// </summary>
internal static class RiskySettings
{
    /// <summary>Returns a line for each such setting of a cluster with this number of voters.</summary>
    public static IEnumerable<string> Of(WhatIfScenario cluster, int voters)
    {
        AutopilotConfig config = cluster.Scenario.Cluster.Config;
        ScenarioTiming timing = cluster.Scenario.Cluster.Timing;
        Duration heartbeat = timing.HeartbeatInterval ?? Duration.Milliseconds(100) * (timing.RaftMultiplier ?? 1);
        (bool Applies, string Line)[] warnings =
        [
            (voters == 1, "A single voter tolerates no failure. Run 3."),
            (voters % 2 == 0,
                $"{voters} voters tolerate only as many concurrent failures as {voters - 1}, and a split in halves stops them. "
                    + $"Run {(voters > 2 ? $"{voters - 1} or " : "")}{voters + 1}."),
            (voters > 7, "More than 7 voters slow every write down, and are rarely needed."),
            (!config.CleanupDeadServers, "CleanupDeadServers is off, so each dead server counts as a voter until you remove it."),
            (config.CleanupDeadServers && config.MinQuorum > (ulong)voters,
                $"MinQuorum {config.MinQuorum} is above the number of voters, so a dead voter stays even when it is replaced."),
            (config.ServerStabilizationTime < Duration.Seconds(5),
                $"ServerStabilizationTime {config.ServerStabilizationTime} gives a vote to a server that has barely started."),
            (config.LastContactThreshold < heartbeat,
                $"LastContactThreshold {config.LastContactThreshold} is less than the {heartbeat} between heartbeats, so healthy "
                    + "servers are reported as unhealthy."),
            (timing.LeaveOnTerminate == true,
                "With leave_on_terminate, each restart takes a server's vote. Quick restarts can leave a single voter."),
            (cluster.Product == Product.Nomad && (config.EnableRedundancyZones || config.EnableCustomUpgrades),
                "Redundancy zones and custom upgrades have no effect in the community edition."),
            (cluster.Zones.Length == 2, "One of 2 zones always has half of the voters or more. Use 3."),
        ];
        return warnings.Where(static one => one.Applies).Select(static one => one.Line);
    }
}
