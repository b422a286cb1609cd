namespace RaftSim.Simulation.Scenarios;

/// <summary>Adds timing jitter to a scenario: servers start slowly, and steps come early or late.</summary>
internal static class Adversity
{
    private static readonly Duration _slack = Duration.Seconds(2);

    /// <summary>The maximum startup delay of a server.</summary>
    public static Duration StartMax { get; } = Duration.Seconds(10);

    /// <summary>
    /// Returns one variant. The interval before each action changes by up to 2 s plus 10%, but keeps at least half of its length.
    /// Expectations and the end of the run shift with the preceding action.
    /// </summary>
    public static SimScenario Vary(SimScenario question, ulong seed)
    {
        Prng random = Draw.Of(seed, Concern.Scenario).Stream();
        List<ScenarioStep> steps = [];
        Duration previous = question.DescribedAt;
        Duration shift = Duration.Zero;
        foreach (IGrouping<Duration, ScenarioStep> moment in question.Steps.GroupBy(static step => step.At))
        {
            Duration pause = moment.Key - previous;
            if (pause > Duration.Zero && moment.Any(static step => step.Verb is not "expect"))
            {
                Duration late = _slack + (pause / 10);
                Duration early = late < pause / 2 ? late : pause / 2;
                shift += UpTo(early + late) - early;
            }

            previous = moment.Key;
            steps.AddRange(moment.Select(step => step with { At = step.At + shift }));
        }

        return question with { Steps = steps, Duration = question.Duration + shift, StartDelay = UpTo(StartMax) };

        // Plans fail at the extremes, so each bound gets a quarter of the draws.
        Duration UpTo(Duration most) =>
            new(Math.Clamp((random.Between(Duration.Zero, most * 2) - (most / 2)).Nanos, 0, most.Nanos));
    }
}
