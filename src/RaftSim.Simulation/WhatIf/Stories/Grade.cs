using static System.FormattableString;

namespace RaftSim.Simulation.Stories;

/// <summary>The grades of a verdict, from the best to the worst.</summary>
internal enum GradeLevel : byte
{
    /// <summary>Nothing of the following happens in any run.</summary>
    Unharmed,

    /// <summary>Writes stop for a second or more in some run.</summary>
    Outage,

    /// <summary>Some run ends with fewer working voters, or with less failure tolerance.</summary>
    Weakened,

    /// <summary>Not every run survives.</summary>
    MayBeLost,

    /// <summary>Every run loses the cluster.</summary>
    Lost,
}

/// <summary>Grades the runs of a question by the worst of them.</summary>
/// <param name="runs">The stories; at least one.</param>
internal sealed class Grade(IReadOnlyList<RunStory> runs)
{
    /// <summary>The grade.</summary>
    public GradeLevel Level => runs switch
    {
        _ when runs.All(static run => run.LostAt is not null || run.LosesData) => GradeLevel.Lost,
        _ when runs.Any(static run => !run.Survives) => GradeLevel.MayBeLost,
        _ when runs.Any(IsWeakened) => GradeLevel.Weakened,
        _ => Outage.Length > 0 ? GradeLevel.Outage : GradeLevel.Unharmed,
    };

    /// <summary>The grade as one word, for programs.</summary>
    public string Word => FaultCounts.Kebab(Level.ToString());

    /// <summary>The least strength with which a run ends.</summary>
    public Strength After => Weakest.After;

    /// <summary>The grade in a sentence.</summary>
    public string Headline => Level switch
    {
        GradeLevel.Lost => "Lost.",
        GradeLevel.MayBeLost => "May be lost.",
        GradeLevel.Weakened => $"Survives weakened{(Outage.Length > 0 ? ", and" : "")}{Outage}: {Losses}.",
        _ => (Outage.Length > 0 ? $"Survives{Outage}" : "Unharmed")
            + (After.Tolerance == 0 ? ", but still without failure tolerance." : "."),
    };

    private RunStory Weakest => runs.MinBy(static run => (!IsWeakened(run), run.After.Tolerance, run.After.Voters))!;

    private string Outage => runs.Max(static run => run.Standstill) is var longest && longest >= WriteWatch.Noticeable
        ? $" with an outage of up to {RunStory.Round(longest)}"
        : "";

    private string Losses => (runs.All(IsWeakened) ? "" : "at worst, ")
        + Invariant($"{After.Voters} working {(After.Voters == 1 ? "voter" : "voters")} (was {Weakest.Before.Voters}), ")
        + Invariant($"failure tolerance {After.Tolerance} (was {Weakest.Before.Tolerance})");

    private static bool IsWeakened(RunStory run) =>
        run.After.Voters < run.Before.Voters || run.After.Tolerance < run.Before.Tolerance;
}
