using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;
using RaftSim.WhatIf.Reports;

namespace RaftSim.WhatIf.Advisor;

/// <summary>Finds a repair that works, by repeating a run with the repair's steps after its end.</summary>
/// <param name="whatIf">The scenario.</param>
/// <param name="run">The run that has lost or weakened the cluster.</param>
/// <param name="runner">Repeats the run.</param>
internal sealed class RepairSearch(WhatIfScenario whatIf, RunReport run, IWhatIfRunner runner)
{
    private readonly ScenarioCluster _cluster = whatIf.Scenario.Cluster;
    private readonly Duration _repairAt = whatIf.Scenario.Duration + Duration.Seconds(1);

    private bool HasNetworkFault => whatIf.Lines.LastOrDefault(static line =>
        line.Verb is "heal" or "isolate" or "partition" or "block" or "cut-link" or "delay" or "slow-link" or "limit-link"
            or "stall-bulk") is { Verb: not "heal" };

    /// <summary>Returns a repair after which writes resume, and which starts few voters; null if none works.</summary>
    public Repair? ForWrites()
    {
        string[] down = [.. run.Voters.Where(run.Down.Contains).Select(_cluster.NameOf)];
        int missing = Math.Max(0, (run.Voters.Count / 2) + 1 - (run.Voters.Count - down.Length));
        return Enumerable.Range(missing, down.Length - missing + 1)
            .SelectMany(count => RepairsThatStart(down[..count], needsData: true))
            .FirstOrDefault(repair => Simulate(repair, RollingPlan.TimeToRemove(_cluster)) is { Survives: true });
    }

    /// <summary>Returns a repair after which the cluster is no weaker than at the start; null if none works.</summary>
    /// <remarks>While the cluster has its quorum, a server that has lost its data can start, too.</remarks>
    public Repair? ForTolerance() => RepairsThatStart([.. run.Down.Select(_cluster.NameOf)], needsData: false)
        .FirstOrDefault(repair => Simulate(repair, RollingPlan.TimeToRemove(_cluster) + RollingPlan.TimeToPromote(_cluster))
            is { Survives: true, IsDegraded: false });

    // First only the start of the servers, and then also the repair of the network and of full disks.
    private IEnumerable<Repair> RepairsThatStart(string[] servers, bool needsData)
    {
        List<(string Text, string Step)> parts = [];
        if (servers.Length > 0)
        {
            (string text, string data) = servers.Length == 1
                ? ($"starting one server ({servers[0]})", " with its data")
                : ($"starting {servers.Length} servers ({NameList.Join(servers)})", " with their data");
            parts.Add((needsData ? text + data : text, $"restart {string.Join(' ', servers)}"));
            yield return RepairOf(parts);
        }

        (string, string)[] others =
        [
            .. run.FinalFaults.Where(static one => one.Fault == ServerFault.FullDisk)
                .Select(static one => ($"freeing disk space on {one.Name}", $"free-disk {one.Name}")),
        ];
        if (HasNetworkFault)
        {
            others = [("repairing the network", "heal"), .. others];
        }

        if (others.Length > 0)
        {
            yield return RepairOf([.. others, .. parts]);
        }
    }

    private Repair RepairOf(List<(string Text, string Step)> parts) => new(
        NameList.Join([.. parts.Select(static part => part.Text)]),
        [.. parts.Select(part => new TimedLine(_repairAt, part.Step))]);

    // Returns null if the run is interrupted, or cannot be repeated: a seed chooses other faults for a longer run.
    private RunReport? Simulate(Repair repair, Duration wait)
    {
        SimScenario template =
            whatIf.Scenario with { Steps = [], Duration = _repairAt + (wait < RunLength.WaitMax ? wait : RunLength.WaitMax) };
        string text = $"{template}{string.Join('\n', whatIf.Lines.Concat(repair.Steps))}";
        return template.Faults.Kinds.Count == 0 && SimScenario.TryRead(text, null, out SimScenario repaired, out _)
            ? runner.Run(_ => repaired, [run.Seed], $"trying: {repair.Text}").SingleOrDefault()
            : null;
    }

    /// <summary>What an operator does.</summary>
    /// <param name="Text">The subject of a sentence, such as "repairing the network".</param>
    /// <param name="Steps">The same as steps of the scenario.</param>
    internal sealed record Repair(string Text, TimedLine[] Steps);
}
