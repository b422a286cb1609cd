using RaftSim.Simulation;
using RaftSim.WhatIf.Reports;

namespace RaftSim.WhatIf.Advisor;

/// <summary>Runs scenarios under many seeds. The command implements it, with threads and a display of the progress.</summary>
internal interface IWhatIfRunner
{
    /// <summary>The number of steps of a job that has several, for the progress; otherwise 0.</summary>
    int StepCount { get; set; }

    /// <summary>Whether Ctrl+C has prevented a run, or ended one.</summary>
    bool IsInterrupted { get; }

    /// <summary>Counts the following runs as the next step.</summary>
    void BeginStep();

    /// <summary>Returns the reports of the runs that were completed, in the order of the seeds.</summary>
    /// <param name="scenarioOf">Returns the scenario for a seed.</param>
    /// <param name="seeds">The seeds. They are started in this order.</param>
    /// <param name="label">The progress label; empty for the main scenario.</param>
    /// <param name="failFast">Whether the first run that fails cancels the others.</param>
    RunReport[] Run(Func<ulong, SimScenario> scenarioOf, IReadOnlyList<ulong> seeds, string label, bool failFast = false);

    /// <summary>Returns whether the cluster survives and meets all expectations under every seed.</summary>
    bool Passes(Func<ulong, SimScenario> scenarioOf, IReadOnlyList<ulong> seeds, string label) =>
        Run(scenarioOf, seeds, label, failFast: true).Count(static report => !WhatIfOutcome.Fails(report)) == seeds.Count;
}
