using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.WhatIf.Advisor;

/// <summary>Decides how long a run must be, so that its end shows what autopilot makes of the steps.</summary>
internal static class RunLength
{
    /// <summary>The longest wait for autopilot. A run keeps its history in memory, and a setting can ask for hours.</summary>
    public static Duration WaitMax { get; } = Duration.Seconds(600);

    // The time that an upgrade needs for each server, beside its downtime: it waits for a few health checks.
    private static Duration UpgradePause => Duration.Seconds(10);

    /// <summary>Returns the time by which autopilot has reacted to all steps, and has promoted the servers that wait.</summary>
    public static Duration Needed(WhatIfScenario whatIf)
    {
        ScenarioCluster cluster = whatIf.Scenario.Cluster;
        Duration promotion = RollingPlan.TimeToPromote(cluster);
        bool isAnyWaiting = cluster.Servers.Any(static server => server.NonVoterHealthyFor is not null);
        return whatIf.Lines.Where(static line => line.IsAction).Select(SettledAt)
            .Append(isAnyWaiting ? whatIf.Scenario.DescribedAt + promotion : Duration.Zero).Max();

        Duration SettledAt(TimedLine line)
        {
            Duration length = LengthOf(line, whatIf.InitialSize);
            bool mayNeedPromotion = length > Duration.Zero || line.Has(VerbTraits.StartsServers) || line.Has(VerbTraits.Repair);
            return line.At + length + (mayNeedPromotion ? promotion : RollingPlan.TimeToRemove(cluster));
        }
    }

    /// <summary>
    /// Lengthens a scenario that has the default length. One with an expectation at its end stays as it is, because the
    /// expectation would get more time. So does one with random faults, because a seed chooses others for a longer run.
    /// </summary>
    public static WhatIfScenario Extend(WhatIfScenario whatIf)
    {
        SimScenario scenario = whatIf.Scenario;
        if (scenario.IsSwarm || scenario.Faults.Kinds.Count > 0
            || whatIf.Lines.Any(line => !line.IsAction && line.At == scenario.Duration))
        {
            return whatIf;
        }

        Duration length = new[] { Needed(whatIf), WaitMax }.Min();
        return length > scenario.Duration ? whatIf with { Scenario = scenario with { Duration = length } } : whatIf;
    }

    // How long a step goes on by itself.
    private static Duration LengthOf(TimedLine line, int servers)
    {
        bool hasTime = Duration.TryParse(line.Tokens[^1], out Duration time, out _);
        return line.Verb switch
        {
            "pause" or "stall-disk" or "flap-link" => time,
            "upgrade" => ((hasTime ? time : Duration.Seconds(1)) + UpgradePause) * servers,
            _ => Duration.Zero,
        };
    }
}
