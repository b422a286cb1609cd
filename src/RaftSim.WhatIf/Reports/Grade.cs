using RaftSim.Simulation;
using static System.FormattableString;

namespace RaftSim.WhatIf.Reports;

/// <summary>The grades of a verdict, from the best to the worst.</summary>
internal enum GradeLevel : byte
{
    /// <summary>No run meets the condition of a worse grade.</summary>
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

/// <summary>Grades the runs of a scenario by the worst of them.</summary>
/// <param name="runs">The run reports; at least one. If they are sorted, the worst is last.</param>
internal sealed class Grade(IReadOnlyList<RunReport> runs)
{
    /// <summary>The grade.</summary>
    public GradeLevel Level => runs switch
    {
        _ when runs.All(static run => run.LostAt is not null || run.HasDataLoss) => GradeLevel.Lost,
        _ when runs.Any(static run => !run.Survives) => GradeLevel.MayBeLost,
        _ when runs.Any(static run => run.IsDegraded) => GradeLevel.Weakened,
        _ => Outage.Length > 0 ? GradeLevel.Outage : GradeLevel.Unharmed,
    };

    /// <summary>The machine-readable label of the grade.</summary>
    public string Label => LabelOf(Level);

    /// <summary>The lowest resilience with which any run ends.</summary>
    public Resilience After => Weakest.After;

    /// <summary>The lowest real failure tolerance at any time of any run.</summary>
    public int LowestTolerance => runs.Min(static run => run.Lowest.Tolerance);

    /// <summary>The grade with its reason, and the low point if the cluster recovers from it.</summary>
    public string Headline => Level switch
    {
        GradeLevel.Lost => $"Lost. In the end, {LossReason}.",
        GradeLevel.MayBeLost => $"May be lost. In the worst run, {LossReason}.",
        GradeLevel.Weakened => $"Survives weakened{(Outage.Length > 0 ? ", and" : "")}{Outage}: {Losses}.{LowPoint}",
        _ when Outage.Length == 0 && LowPoint.Length > 0 => $"Recovers fully.{LowPoint}",
        _ when Outage.Length == 0 => $"Unharmed, {FinalTolerance}.",
        _ => $"Survives{Outage}, {FinalTolerance}.{LowPoint}",
    };

    private string FinalTolerance =>
        After.Tolerance == 0 ? "but still without failure tolerance" : $"with failure tolerance {After.Tolerance}";

    private string LossReason => runs.Last(static run => !run.Survives) switch
    {
        { HasDataLoss: true } => "the servers that form a majority lack committed data",
        { LostAt: null } => "a checker found a bug in RaftSim",
        { After.Voters: 0, Voters.Count: var voters } => Invariant($"no voter works, and a majority is {(voters / 2) + 1}"),
        { After.Voters: var working, Voters.Count: var voters } when working <= voters / 2 =>
            Invariant(
                $"only {working} of {Voters(voters)} {(working == 1 ? "works" : "work")}, and a majority is {(voters / 2) + 1}"),
        { Voters.Count: var voters } => Invariant($"no leader reaches a majority, {(voters / 2) + 1} of {Voters(voters)}"),
    };

    // The run that the verdict shows as the worst is the last one; another is named by its seed.
    private string LowPoint
    {
        get
        {
            RunReport low = runs.Reverse().MinBy(static run => (run.Lowest.Tolerance, run.Lowest.Voters))!;
            (int voters, int tolerance) = low.Lowest;
            string seed = low.Lowest == runs[^1].Lowest ? "" : Invariant($" (seed {low.Seed})");
            return tolerance < After.Tolerance || voters < After.Voters
                ? Invariant($" At the lowest point{seed}: {Voters(voters, "working ")}, failure tolerance {tolerance}.")
                : "";
        }
    }

    private RunReport Weakest => runs.MinBy(static run => (!run.IsDegraded, run.After.Tolerance, run.After.Voters))!;

    private string Outage
    {
        get
        {
            Duration longest = runs.Max(static run => run.Standstill);
            return longest >= OutageTracker.ReportThreshold ? $" with an outage of up to {RunReport.Round(longest)}" : "";
        }
    }

    private string Losses => (runs.All(static run => run.IsDegraded) ? "" : "at worst, ")
        + Invariant($"{Voters(After.Voters, "working ")} (was {Weakest.Before.Voters}), ")
        + Invariant($"failure tolerance {After.Tolerance} (was {Weakest.Before.Tolerance})");

    /// <summary>Returns the machine-readable label of a grade.</summary>
    public static string LabelOf(GradeLevel level) => FaultCounts.ToKebabCase(level.ToString());

    private static string Voters(int count, string kind = "") => Invariant($"{count} {kind}{(count == 1 ? "voter" : "voters")}");
}
