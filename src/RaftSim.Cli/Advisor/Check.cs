using RaftSim.Cli.Commands.WhatIf;
using RaftSim.Simulation.Stories;

namespace RaftSim.Cli.Advisor;

/// <summary>One question of a check-up.</summary>
/// <param name="Name">The kind of question, for programs.</param>
/// <param name="Title">The question in a few words.</param>
internal sealed record Check(string Name, string Title)
{
    /// <summary>The result of a question that the cluster should have passed, and did not.</summary>
    public const string Failed = "failed";

    /// <summary>The command line that asks it; null if it is skipped.</summary>
    public WhatIfArguments? Arguments { get; init; }

    /// <summary>Why it is skipped; null if it is not.</summary>
    public string? Reason { get; init; }

    /// <summary>Whether the cluster may be lost without failing the check-up.</summary>
    public bool MayBeLost { get; init; }

    /// <summary>The answer; null if it was not run.</summary>
    public WhatIfOutcome? Outcome { get; init; }

    /// <summary>The result in a word.</summary>
    public string Result => Outcome switch
    {
        null => Reason is null ? "not run" : "skipped",
        _ when Outcome.Answer.Worst.Result.Violation is not null => Failed,
        { Passes: true } => Outcome.IsPartial ? "partial" : "passed",
        _ => MayBeLost ? "expected" : Failed,
    };

    /// <summary>Whether the cluster survives, and in how many runs.</summary>
    public string Verdict => Outcome switch
    {
        null => Reason ?? "interrupted",
        { Survives: false, Answer: var all } => $"lost in {all.Count - all.SurvivorCount} of {all.Count} runs",
        { Passes: false, Answer: var all } => $"survives, after an outage in {all.BrokenCount} of {all.Count} runs",
        { Answer: var all } => $"survives in {all.Count} of {all.Count} runs",
    };

    /// <summary>The verdict with its grade, for the table.</summary>
    public string Graded => Outcome switch
    {
        { IsUncertain: true } => "uncertain",
        { Passes: true, Answer.Grade: { Level: GradeLevel.Weakened, After: var left } } =>
            $"weakened: {left.Voters} {(left.Voters == 1 ? "voter" : "voters")}, tolerance {left.Tolerance}",
        { Passes: true, Answer.Grade.Level: GradeLevel.Outage } => "survives with an outage",
        { Passes: true, Answer.Grade: var grade } when grade.LowestTolerance < grade.After.Tolerance =>
            $"recovers from tolerance {grade.LowestTolerance}",
        { Passes: true } => "unharmed",
        _ => Verdict,
    };

    /// <summary>How long writes stop, from the best run to the worst.</summary>
    public string WritesStop => Outcome switch
    {
        null => "-",
        { Answer.Standstills: null } => "for good",
        { Survives: false, Answer.Standstills: { } times } => $"for good, or {times}",
        { Answer.Standstills: { } times } => times.ToString(),
    };
}
