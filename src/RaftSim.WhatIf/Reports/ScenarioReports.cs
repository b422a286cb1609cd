using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;
using RaftSim.WhatIf.Nomad;

namespace RaftSim.WhatIf.Reports;

/// <summary>Runs a scenario for its report, on RaftSim's servers or on the model of Nomad.</summary>
internal static class ScenarioReports
{
    /// <summary>
    /// Runs the scenario on a stable cluster and returns a report of what an operator would have observed. There are a few writes
    /// a second, unless the scenario specifies otherwise. A failed expectation is added to the report and does not end the run.
    /// The cluster need not recover.
    /// </summary>
    /// <param name="scenario">The scenario.</param>
    /// <param name="seed">The seed, in place of <see cref="SimScenario.Seed"/>.</param>
    /// <param name="prepare">Called with the world before it runs, to set its record or trace. Default: nothing.</param>
    public static RunReport Tell(this SimScenario scenario, ulong seed, Action<SimWorld>? prepare = null) =>
        scenario.Report(null, seed, prepare, isChecked: true);

    /// <summary>
    /// Returns the same report as <see cref="Tell"/>, in a fraction of the time: only the basic Raft invariants are
    /// checked, and the quiescent end of the run is skipped (<see cref="QuiescenceDetector"/>). Neither shortcut applies if the
    /// scenario can lose data.
    /// </summary>
    /// <param name="scenario">The scenario.</param>
    /// <param name="isCancelled">As soon as it returns true, <see cref="OperationCanceledException"/> is thrown.</param>
    /// <param name="seed">The seed, in place of <see cref="SimScenario.Seed"/>.</param>
    /// <param name="prepare">Called with the world before it runs. Default: nothing.</param>
    /// <param name="isChecked">Whether to disable both shortcuts, so that all checkers observe the whole run.</param>
    public static RunReport Report(
        this SimScenario scenario, Func<bool>? isCancelled, ulong seed, Action<SimWorld>? prepare = null, bool isChecked = false)
    {
        SimScenario effective = scenario with { Seed = seed, StartsSettled = true };
        if (scenario.Cluster.Product != Product.RaftSim)
        {
            NomadBackend model = new(effective, isCancelled);
            return Record(model).End(seed, model.Run());
        }

        effective = effective with { RequestGap = scenario.RequestGap ?? SimScenario.DefaultRequestGap };
        bool isQuick = !isChecked && !MayLoseData(scenario);
        SimWorld world = effective.World(adjust: isQuick ? WithBasicChecks : WithoutRareRequests);
        ReportRecorder recorder = Record(world.Runner.Backend!);
        world.IsCancelled = isCancelled;
        prepare?.Invoke(world);
        Action? shortcut = isQuick ? () => new QuiescenceDetector(world, effective).RunUntilQuiescent() : null;
        return recorder.End(seed, world.Runner.RunWithoutRecovery(scenario.Duration, shortcut));
    }

    private static SimOptions WithBasicChecks(SimOptions options) =>
        options with { BuiltInCheckers = static world => new BuiltInCheckers(world.Parts).Basic(), HashesContents = false };

    private static SimOptions WithoutRareRequests(SimOptions options) => options with { SendsRareRequests = false };

    private static ReportRecorder Record(SimBackend backend)
    {
        ReportRecorder recorder = new(backend);
        backend.Recorder = recorder;
        return recorder;
    }

    // If disks may be lost, corrupted or copied, even correct servers can violate an invariant.
    private static bool MayLoseData(SimScenario scenario) =>
        scenario.IsSwarm || scenario.Faults.Kinds.Count > 0 || scenario.Steps.Any(static step => step.Has(VerbTraits.DataLoss));
}
