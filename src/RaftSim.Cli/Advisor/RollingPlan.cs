using RaftSim.Cli.Commands.WhatIf;
using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.Cli.Advisor;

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
    /// <param name="question">The base scenario.</param>
    /// <param name="plan">The value of the option.</param>
    /// <param name="away">How long a reboot takes; by default so long that autopilot removes the server.</param>
    public static AskedQuestion Apply(AskedQuestion question, string plan, Duration? away)
    {
        if (plan is not (Reboot or Replace))
        {
            throw new UsageException($"--rolling {plan}: must be {Reboot} or {Replace}");
        }

        ScenarioCluster cluster = question.Scenario.Cluster;
        (Duration removal, Duration promotion) = (TimeToRemove(cluster), TimeToPromote(cluster));
        string version = question.Arguments.ValueOf(WhatIfOptions.NewVersion) is { } given ? $" version {given}" : "";
        List<TimedLine> lines = [.. question.Lines];
        Duration now = WhatIfSubject.Start;
        foreach (int server in Enumerable.Range(0, question.Founders).Where(server => !cluster.At(server).IsDead))
        {
            if (plan is Reboot)
            {
                Step($"stop {cluster.NameOf(server)}", away ?? removal);
                Step($"restart {cluster.NameOf(server)}", promotion);
            }
            else if (!cluster.At(server).IsReplica)
            {
                string zone = cluster.ZoneOf(server, question.Founders);
                Step($"add 1{version}{(zone.Length > 0 ? $" zone {zone}" : "")}", promotion);
                Step($"stop {cluster.NameOf(server)}", removal);
            }
        }

        // A cluster that only waits for the return of a server survives, but the plan is meant to avoid that outage.
        Duration outage = Duration.Seconds(removal.Nanos / Duration.Seconds(1).Nanos * 2 / 3);
        SimScenario frame = question.Scenario with
        {
            Duration = now > question.Scenario.Duration ? now : question.Scenario.Duration,
            Nevers = [.. question.Scenario.Nevers, .. SimScenario.Parse($"never no-leader for {outage}").Nevers],
        };
        string change = plan is Reboot
            ? $"reboot each server for {away ?? removal}, with {promotion} between two of them"
            : $"replace each server: add a new one, stop the old one {promotion} later, and wait for {removal}";
        return question.Changed(WhatIfOptions.Rolling, change, frame, lines);

        void Step(string text, Duration wait)
        {
            lines.Add(new(now, text));
            now = TimedLine.Bounded(now + wait);
        }
    }

    /// <summary>
    /// An upper bound on the time that autopilot needs to remove a dead server, if allowed: 30s for RaftSim's defaults.
    /// </summary>
    public static Duration TimeToRemove(ScenarioCluster cluster) => cluster.Product == Product.RaftSim
        ? (cluster.Timing.FailureTimeout ?? Duration.Seconds(5)) + ((cluster.Timing.ElectionTimeout ?? Duration.Seconds(1)) * 5)
            + TwoRounds(cluster)
        : Duration.Seconds(90);

    /// <summary>
    /// An upper bound on the time that autopilot needs to promote a new server, if allowed: 30s for RaftSim's defaults.
    /// </summary>
    public static Duration TimeToPromote(ScenarioCluster cluster) => TimedLine.Bounded(cluster.Config.ServerStabilizationTime)
        + (cluster.Product == Product.RaftSim ? TwoRounds(cluster) : Duration.Seconds(50));

    private static Duration TwoRounds(ScenarioCluster cluster)
    {
        Duration[] times = [Duration.Seconds(10), cluster.Timing.AutopilotReconcileInterval ?? default,
            (cluster.Timing.AutopilotStateInterval ?? default) * 2];
        return times.Max() * 2;
    }
}
