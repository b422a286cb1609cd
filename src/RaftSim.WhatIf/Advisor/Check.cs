using RaftSim.WhatIf.Reports;

namespace RaftSim.WhatIf.Advisor;

/// <summary>One of the standard failure scenarios that <c>--check-up</c> runs.</summary>
/// <param name="Name">The machine-readable kind of scenario.</param>
/// <param name="Title">A short description.</param>
internal sealed record Check(string Name, string Title)
{
    /// <summary>The result of a scenario that the cluster should have passed, and did not.</summary>
    public const string Failed = "failed";

    /// <summary>The position of <see cref="Result"/> in <see cref="Cells"/>.</summary>
    public const int ResultColumn = 1;

    /// <summary>The row of the check-up's table.</summary>
    public string[] Cells => [Title, Result, GradedVerdict, Downtime];

    /// <summary>The command line that runs it; null if it is skipped.</summary>
    public WhatIfArguments? Arguments { get; init; }

    /// <summary>Why it is skipped; null if it is not.</summary>
    public string? SkipReason { get; init; }

    /// <summary>Whether the cluster may permanently lose quorum without failing the check-up.</summary>
    public bool MayBeLost { get; init; }

    /// <summary>The outcome; null if it was not run.</summary>
    public WhatIfOutcome? Outcome { get; init; }

    /// <summary>The status: passed, failed, expected, partial, skipped or not run.</summary>
    public string Result => Outcome switch
    {
        null => SkipReason is null ? "not run" : "skipped",
        _ when Outcome.Result.Worst.Result.Violation is not null => Failed,
        { Passes: true } => Outcome.IsPartial ? "partial" : "passed",
        _ => MayBeLost ? "expected" : Failed,
    };

    /// <summary>Whether the cluster survives, and in how many runs.</summary>
    public string Verdict => Outcome switch
    {
        null => SkipReason ?? "interrupted",
        { Survives: false, Result: var all } => $"lost in {all.Count - all.SurvivorCount} of {all.Count} runs",
        { Passes: false, Result: var all } => $"survives, after an outage in {all.UnmetExpectationCount} of {all.Count} runs",
        { Result: var all } => $"survives in {all.Count} of {all.Count} runs",
    };

    /// <summary>The verdict with its grade, for the table.</summary>
    public string GradedVerdict => Outcome switch
    {
        { IsUncertain: true } => "uncertain",
        { Passes: true, Result.Grade: { Level: GradeLevel.Weakened, After: var after } } =>
            $"weakened: {after.Voters} {(after.Voters == 1 ? "voter" : "voters")}, tolerance {after.Tolerance}",
        { Passes: true, Result.Grade.Level: GradeLevel.Outage } => "survives with an outage",
        { Passes: true, Result.Grade: var grade } when grade.LowestTolerance < grade.After.Tolerance =>
            $"recovers from tolerance {grade.LowestTolerance}",
        { Passes: true } => "unharmed",
        _ => Verdict,
    };

    /// <summary>The duration of write unavailability, from the best run to the worst.</summary>
    public string Downtime => Outcome switch
    {
        null => "-",
        { Result.Outages: null } => "permanently",
        { Survives: false, Result.Outages: { } times } => $"permanently, or {times}",
        { Result.Outages: { } times } => times.ToString(),
    };
}
