using RaftSim.Simulation;

namespace RaftSim.Testing;

/// <summary>The failure of one run of a schedule.</summary>
/// <param name="Target">Where it ran.</param>
/// <param name="Schedule">The schedule.</param>
/// <param name="Steps">The number of steps that had begun; <see langword="null"/> if it failed after them.</param>
/// <param name="Cause">The exception.</param>
internal sealed record ScheduleFailure(FaultTarget Target, FaultSchedule Schedule, int? Steps, Exception Cause)
{
    /// <summary>Whether it ran on the simulator.</summary>
    public bool IsExact { get; init; }

    /// <summary>The operations that had begun.</summary>
    public IEnumerable<Operation> Operations { get; init; } = [];

    /// <summary>Whether healing had begun.</summary>
    public bool IsHealed { get; init; }

    /// <summary>A line for the message if a limit has ended the shrinking; otherwise empty.</summary>
    public string ShrinkingNote { get; init; } = "";

    /// <summary>What has led to the failure, beyond the schedule.</summary>
    public RunReport? Report { get; init; }

    /// <summary>Whether the user's code has hung, so that each further run would take many seconds.</summary>
    public bool IsHang => Cause is SimulationFailedException { Result.Violation.Checker: UserCodeWatch.CodeReturns };

    /// <summary>The schedule without the steps that never ran.</summary>
    public FaultSchedule Reached => new(Schedule.Servers, Schedule.Seed, Schedule.Steps.Take(Steps ?? int.MaxValue));

    /// <summary>Returns the exception for the user.</summary>
    public FaultTestException ToException()
    {
        // The simulator's own message ends with a replay line for a world, which this user does not have.
        Exception cause = Cause is SimulationFailedException { Result.Violation: { } violation }
            ? new CheckFailedException($"{violation.Checker}: {violation.Explanation}")
            : Cause;
        string when = Steps switch
        {
            null => IsHealed ? "after healing" : "after settling",
            0 => "at the start",
            int step => $"at step {step}, {Schedule.Steps[step - 1].Summary}",
        };
        string target = Target.SimulatedEngine is { IsBuiltIn: false } engine
            ? $", with Target = FaultTarget.Simulated({engine.Code})"
            : "";
        string replay = IsExact
            ? $"This replays it exactly, within one release of RaftSim{target}"
            : "Timing differs on real nodes, so this may not fail every time";
        string details = $"{(IsHang ? null : Report)}{ShrinkingNote}{replay}";
        return new(Schedule, $"On {Target}, {when}: {cause.Message}\n{details}:\nawait test.RunAsync({Schedule});", cause);
    }
}
