namespace RaftSim.Simulation.Stories;

/// <summary>A run as an operator would have observed it: <see cref="SimScenario.Tell"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RunStory
{
    /// <summary>The seed of the run.</summary>
    public required ulong Seed { get; init; }

    /// <summary>The lines of the story in order of time. The last line describes the end.</summary>
    public required IReadOnlyList<StoryLine> Lines { get; init; }

    /// <summary>Each failed expectation, with the actual state.</summary>
    public required IReadOnlyList<string> Broken { get; init; }

    /// <summary>The total time without a leader.</summary>
    public required Duration Leaderless { get; init; }

    /// <summary>
    /// The total time during which one more failure would have stopped the cluster, or there was no leader.
    /// </summary>
    public required Duration OnTheBrink { get; init; }

    /// <summary>
    /// The time since which all servers were healthy; 0 if they always were, null if they are not at the end.
    /// </summary>
    public required Duration? HealthyFrom { get; init; }

    /// <summary>The time from the start of the servers to the start of the story.</summary>
    public required Duration StartedAt { get; init; }

    /// <summary>The result of the run. A violation in it is a defect of the servers, not a part of the story.</summary>
    public required SimulationResult Result { get; init; }

    /// <summary>The longest time without a completed write.</summary>
    public Duration Standstill => Result.Times.Standstill;

    /// <summary>The course of the run without times and names. Runs with the same course have equal values.</summary>
    internal string Course { get; init; } = "";

    /// <summary>Formats a time: in tenths of a second, and in whole seconds from ten seconds on.</summary>
    public static Duration Round(Duration time)
    {
        Duration step = time < Duration.Seconds(10) ? Duration.Milliseconds(100) : Duration.Seconds(1);
        return new((time.Nanos + (step.Nanos / 2)) / step.Nanos * step.Nanos);
    }
}
