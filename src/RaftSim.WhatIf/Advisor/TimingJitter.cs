using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.WhatIf.Advisor;

/// <summary>Adds timing jitter to a scenario: servers start slowly, and steps come early or late.</summary>
internal static class TimingJitter
{
    private static readonly Duration _baseJitter = Duration.Seconds(2);

    /// <summary>The maximum startup delay of a server.</summary>
    public static Duration StartDelayMax { get; } = Duration.Seconds(10);

    /// <summary>
    /// Returns one variant. The interval before each action changes by up to 2 s plus 10%, but keeps at least half of its length.
    /// Expectations and the end of the run shift with the preceding action.
    /// </summary>
    public static SimScenario Vary(SimScenario scenario, ulong seed)
    {
        Prng random = Draw.Of(seed, RandomStream.Scenario).Stream();
        List<ScenarioStep> steps = [];
        Duration previous = scenario.DescribedAt;
        Duration shift = Duration.Zero;
        foreach (IGrouping<Duration, ScenarioStep> group in scenario.Steps.GroupBy(static step => step.At))
        {
            Duration interval = group.Key - previous;
            if (interval > Duration.Zero && group.Any(static step => step.IsAction))
            {
                Duration late = _baseJitter + (interval / 10);
                Duration early = late < interval / 2 ? late : interval / 2;
                shift += UpTo(early + late) - early;
            }

            previous = group.Key;
            steps.AddRange(group.Select(step => step with { At = step.At + shift }));
        }

        return scenario with { Steps = steps, Duration = scenario.Duration + shift, StartDelay = UpTo(StartDelayMax) };

        // Plans fail at the extremes, so each bound gets a quarter of the draws.
        Duration UpTo(Duration max) =>
            new(Math.Clamp((random.Between(Duration.Zero, max * 2) - (max / 2)).Nanos, 0, max.Nanos));
    }
}
