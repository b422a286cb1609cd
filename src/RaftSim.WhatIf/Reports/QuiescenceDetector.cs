using RaftSim.Autopilot;
using RaftSim.Raft;
using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.WhatIf.Reports;

/// <summary>
/// Detects when a what-if run is quiescent, so that a quick run can skip the remaining heartbeats. It is conservative: in all but
/// the obvious cases, the run continues to its end.
/// </summary>
/// <param name="world">The world.</param>
/// <param name="scenario">The scenario that the world runs.</param>
internal sealed class QuiescenceDetector(SimWorld world, SimScenario scenario)
{
    private readonly AutopilotConfig _config = scenario.Cluster.Config;

    /// <summary>Runs the world, whose clock has just started, until it is permanently quiescent or the scenario ends.</summary>
    public void RunUntilQuiescent()
    {
        if (!IsEligible())
        {
            return;
        }

        // An expectation only observes the cluster.
        IEnumerable<Duration> actionTimes = scenario.Steps.Where(static step => step.IsAction).Select(static step => step.At);
        Duration lastActionAt = world.Now + scenario.StartDelay + actionTimes.Append(scenario.DescribedAt).Max();
        Duration end = world.Now + scenario.Duration;

        // In this time, autopilot begins and ends a round of health checks.
        Duration settleTime = world.Parts.Servers[0].Options.AutopilotStateInterval * 3 / 2;
        while (world.Now + Script.PollInterval < end)
        {
            LogIndex committed = world.Committed;
            world.RunFor(Script.PollInterval);

            // Only a commit ends the outage that a rejected write has started.
            if (world.Now > lastActionAt + settleTime && world.Committed > committed && IsQuiescent())
            {
                world.Parts.Clocks.Freeze(end - world.Now);
                return;
            }
        }
    }

    // With tighter limits or more requests, a healthy server could miss a limit by chance.
    private bool IsEligible() => scenario.Cluster.Timing == ScenarioTiming.Default
        && scenario.RequestGap == SimScenario.DefaultRequestGap
        && _config.LastContactThreshold >= AutopilotConfig.Default.LastContactThreshold
        && _config.MaxTrailingLogs >= AutopilotConfig.Default.MaxTrailingLogs
        && scenario.Steps.All(static step => step.Has(VerbTraits.Instant) && !CountsWrites(step.Text))
        && !scenario.Forbidden.Any(static forbidden => CountsWrites(forbidden.Line));

    private static bool CountsWrites(string line) => line.Contains("committed", StringComparison.OrdinalIgnoreCase);

    // Autopilot has nothing to do if all members are voters of one version without tags, and none is left to remove.
    private bool IsQuiescent()
    {
        if (world.Leader is not int leader || world.Parts.Node(leader).AutopilotState is not { } state)
        {
            return false;
        }

        RaftStatus status = world.Status(leader);
        int members = 0;
        foreach (SimServer server in world.Parts.Servers)
        {
            AutopilotServerState? reported = state.Find(server.Status.Self);
            if (reported is not null)
            {
                members++;
            }

            bool isSettled = reported is null
                ? !server.IsUp
                : IsUniformVoter(server, reported, leader) && IsHealthAccurate(server, reported, status);
            if (!isSettled)
            {
                return false;
            }
        }

        return members == status.Configuration.Servers.Length && members == status.Configuration.VoterCount
            && status.Commit == status.LastIndex && IsConnected();
    }

    private bool IsUniformVoter(SimServer server, AutopilotServerState reported, int leader) => reported.HasVotingRights
        && server.Options.Meta.Count == 0
        && string.Equals(server.Options.Version, world.Parts.At(leader).Options.Version, StringComparison.Ordinal);

    private bool IsHealthAccurate(SimServer server, AutopilotServerState reported, in RaftStatus leader) => server.IsUp
        ? reported.Health.Healthy && server.Status.Term == leader.Term && server.PendingRequests.Count == 0
        : reported.Server.NodeStatus == NodeStatus.Failed && !_config.CleanupDeadServers;

    private bool IsConnected() => Enumerable.Range(0, world.ServerCount).Where(world.IsUp)
        .All(server => !world.Network.IsBlocked(server, world.Leader!.Value));
}
