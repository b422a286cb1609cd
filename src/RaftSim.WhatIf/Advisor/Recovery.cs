using RaftSim.Simulation.Scenarios;
using RaftSim.WhatIf.Reports;

namespace RaftSim.WhatIf.Advisor;

/// <summary>What an operator can do after a scenario has lost or weakened the cluster.</summary>
/// <param name="Notes">The sentences of the report.</param>
/// <param name="Steps">The steps that brought the cluster back when they were added to the run; empty if none did.</param>
internal sealed record Recovery(IReadOnlyList<string> Notes, IReadOnlyList<TimedLine> Steps)
{
    private const string AfterDataLoss =
        "If a majority has lost its data, recover the intact server with the longest log. Only if none is intact, restore a "
        + "snapshot: save one regularly, on another machine.";

    /// <summary>Returns how to recover from the run that a report shows; null if there is no need, or nothing to say.</summary>
    public static Recovery? Of(WhatIfOutcome outcome, IWhatIfRunner runner)
    {
        RunReport run = outcome.ShownRun;
        RepairSearch search = new(outcome.WhatIf, run, runner);
        string inRun = outcome.Result.Count == 1 ? "In this run" : $"In {outcome.NameOfShownRun}";
        string withoutMajority = $"If a majority of the voters cannot come back, {ProcedureOf(outcome.WhatIf.Product)}";
        return run switch
        {
            { HasDataLoss: true } when outcome.WhatIf.Product == Product.RaftSim =>
                new([AfterDataLoss, "For the steps, run 'raftsim help missing-data'."], []),
            { HasDataLoss: true } => new([AfterDataLoss], []),
            { Result.Violation: not null } => null,
            { Survives: false } when search.ForWrites() is { } repair => new(
                [$"{inRun}, {repair.Text} brings the cluster back: writes resume.", withoutMajority],
                repair.Steps),
            _ when !run.Survives || outcome.IsUncertain =>
                new(["Writes resume when a majority of the voters is back with its data.", withoutMajority], []),
            { IsDegraded: true } when search.ForTolerance() is { } repair => new(
                [$"{inRun}, {repair.Text} restores the voters and the failure tolerance that the cluster had."], repair.Steps),
            _ => null,
        };
    }

    private static string ProcedureOf(Product product) => product == Product.RaftSim
        ? "use 'raftsim storage recover'. For the steps, run 'raftsim help lost-quorum'."
        : "restart the remaining servers with a raft/peers.json that lists only them, as Nomad's guide to outage recovery "
            + "describes.";
}
