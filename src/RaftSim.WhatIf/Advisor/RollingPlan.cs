using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.WhatIf.Advisor;

/// <summary>
/// <c>--rolling</c>: reboots or replaces all servers that are up, one after the other. Between steps, it gives autopilot the time
/// that the cluster's settings require.
/// </summary>
internal static class RollingPlan
{
    /// <summary>Each server stops and starts again.</summary>
    public const string Reboot = "reboot";

    /// <summary>A new server joins, and then an old one stops permanently.</summary>
    public const string Replace = "replace";

    /// <summary>Returns the scenario with the steps of the plan. It lasts at least until they are done.</summary>
    /// <param name="whatIf">The base scenario.</param>
    /// <param name="plan">The value of the option.</param>
    /// <param name="downtime">How long a reboot takes; by default so long that autopilot removes the server.</param>
    public static WhatIfScenario Apply(WhatIfScenario whatIf, string plan, Duration? downtime)
    {
        if (plan is not (Reboot or Replace))
        {
            throw new WhatIfException($"--rolling {plan}: must be {Reboot} or {Replace}");
        }

        ScenarioCluster cluster = whatIf.Scenario.Cluster;
        Duration removal = TimeToRemove(cluster);
        Duration promotion = TimeToPromote(cluster);
        string version = whatIf.Arguments.ValueOf(OptionNames.NewVersion) is { } value ? $" version {value}" : "";
        List<TimedLine> lines = [.. whatIf.Lines];
        Duration now = WhatIfScenario.FirstEventTime;
        foreach (int server in Enumerable.Range(0, whatIf.InitialSize).Where(server => !cluster.At(server).IsDead))
        {
            if (plan is Reboot)
            {
                Step($"stop {cluster.NameOf(server)}", downtime ?? removal);
                Step($"restart {cluster.NameOf(server)}", promotion);
            }
            else if (!cluster.At(server).IsReplica)
            {
                string zone = cluster.ZoneOf(server, whatIf.InitialSize);
                Step($"add 1{version}{(zone.Length > 0 ? $" zone {zone}" : "")}", promotion);
                Step($"stop {cluster.NameOf(server)}", removal);
            }
        }

        // A cluster that only waits for the return of a server survives, but the plan is meant to avoid that outage.
        long removalSeconds = removal.Nanos / Duration.Seconds(1).Nanos;
        Duration outage = Duration.Seconds(removalSeconds * 2 / 3);
        SimScenario template = whatIf.Scenario with
        {
            Duration = now > whatIf.Scenario.Duration ? now : whatIf.Scenario.Duration,
            Forbidden = [.. whatIf.Scenario.Forbidden, .. SimScenario.Parse($"never no-leader for {outage}").Forbidden],
        };
        string change = plan is Reboot
            ? $"reboot each server for {downtime ?? removal}, with {promotion} between two of them"
            : $"replace each server: add a new one, stop the old one {promotion} later, and wait for {removal}";
        return whatIf.Modify(OptionNames.Rolling, change, template, lines);

        void Step(string text, Duration wait)
        {
            lines.Add(new(now, text));
            now = TimedLine.Clamp(now + wait);
        }
    }

    /// <summary>
    /// An upper bound on the time that autopilot needs to remove a dead server, if allowed: 30s for RaftSim's defaults.
    /// A prune delay is left out: it may be days, and procedures should not wait for it.
    /// </summary>
    public static Duration TimeToRemove(ScenarioCluster cluster) => cluster.Product == Product.RaftSim
        ? (cluster.Timing.FailureTimeout ?? Duration.Seconds(5)) + ((cluster.Timing.ElectionTimeout ?? Duration.Seconds(1)) * 5)
            + TwoAutopilotRounds(cluster)
        : Duration.Seconds(90);

    /// <summary>
    /// An upper bound on the time that autopilot needs to promote a new server, if allowed: 30s for RaftSim's defaults.
    /// </summary>
    public static Duration TimeToPromote(ScenarioCluster cluster) => TimedLine.Clamp(cluster.Config.ServerStabilizationTime)
        + (cluster.Product == Product.RaftSim ? TwoAutopilotRounds(cluster) : Duration.Seconds(50));

    private static Duration TwoAutopilotRounds(ScenarioCluster cluster)
    {
        Duration[] times = [Duration.Seconds(10), cluster.Timing.AutopilotReconcileInterval ?? default,
            (cluster.Timing.AutopilotStateInterval ?? default) * 2];
        return times.Max() * 2;
    }
}
