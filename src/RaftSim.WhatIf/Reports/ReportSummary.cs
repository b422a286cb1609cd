using System.Globalization;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.WhatIf.Reports;

/// <summary>Summarizes the reports of many runs in a few sentences.</summary>
/// <param name="runs">The run reports.</param>
internal sealed class ReportSummary(IReadOnlyList<RunReport> runs)
{
    // The times of one event differ by this much merely because clients write at random moments.
    private static readonly Duration _noise = Duration.Seconds(2);

    // The final state of a run, from worst to best. Each run has exactly one.
    private enum FinalState : byte
    {
        NoLeader,
        Unhealthy,
        NotChecked,
        FalselyHealthy,
        ServersRemoved,
        Recovered,
        FaultUndetected,
        Undisturbed,
    }

    /// <summary>Returns one line: whether the cluster survives, in how many runs, and for how long writes stop.</summary>
    public string Verdict()
    {
        RunReport[] survivors = [.. runs.Where(static run => run.Survives)];
        RunReport[] withDataLoss = [.. runs.Where(static run => run.HasDataLoss)];
        RunReport[] stopped = [.. runs.Where(static run => run is { HasDataLoss: false, LostAt: not null })];
        int lost = withDataLoss.Length + stopped.Length;
        int unknown = runs.Count - survivors.Length - lost;
        List<string> sentences = [];
        if (unknown > 0)
        {
            sentences.Add($"There is no verdict {InRuns(unknown)}: a checker found a bug in RaftSim.");
        }

        if (lost > 0)
        {
            string data =
                withDataLoss.Length == lost ? "" : string.Create(CultureInfo.InvariantCulture, $" in {withDataLoss.Length}");
            List<string> reasons = [];
            if (withDataLoss.Length > 0)
            {
                reasons.Add($"committed data is lost{data}");
            }

            if (stopped.Length > 0)
            {
                reasons.Add($"writes stop {DescribeLossTime(stopped)} and do not resume");
            }

            sentences.Add($"The cluster is lost {InRuns(lost)}: {string.Join("; in the others, ", reasons)}.");
        }

        if (survivors.Length > 0)
        {
            sentences.Add(
                $"{(lost > 0 ? "It" : "The cluster")} survives {InRuns(survivors.Length)}; {DescribeOutages(survivors)}.");
        }

        return string.Join(' ', sentences);
    }

    /// <summary>Returns a sentence about the reported health for each way in which runs end.</summary>
    public IReadOnlyList<string> Health() =>
    [
        .. runs.Where(static run => run.Result.Violation is null).GroupBy(FinalStateOf).OrderBy(static group => group.Key)
            .Select(group => Describe(group.Key, [.. group])),
    ];

    private static FinalState FinalStateOf(RunReport run) => run switch
    {
        { Lines: [.., { Health: ReportedHealth.NoLeader }] } => FinalState.NoLeader,
        { Lines: [.., { Health: ReportedHealth.NotChecked }] } => FinalState.NotChecked,
        { HealthyFrom: null } => FinalState.Unhealthy,
        { Survives: false } or { FinalFaults.Count: > 0 } => FinalState.FalselyHealthy,
        { Removed.Count: > 0 } => FinalState.ServersRemoved,
        { HealthyFrom.Nanos: > 0 } => FinalState.Recovered,
        { UndetectedFaults.Count: > 0 } => FinalState.FaultUndetected,
        _ => FinalState.Undisturbed,
    };

    // A cluster is also healthy while a server is removed or awaits promotion, but it has not recovered then.
    private static Duration RecoveredAt(RunReport run) => run.HealthyFrom is { Nanos: > 0 } from
        ? run.Events.Where(static one => one.Kind is ReportEventKind.Admitted or ReportEventKind.Promoted)
            .Select(static one => one.At).Append(from).Max()
        : Duration.Zero;

    private static string DescribeLossTime(RunReport[] lost)
    {
        TimeRange times = TimeRange.Of(lost.Select(static run => run.LostAt!.Value));
        return times.Max - times.Min <= _noise
            ? $"at {RunReport.Round(times.Median)}"
            : $"between {RunReport.Round(times.Min)} and {RunReport.Round(times.Max)}";
    }

    private string DescribeOutages(RunReport[] survivors)
    {
        TimeRange outages = TimeRange.Of(survivors.Select(static run => RunReport.Round(run.Standstill)));
        bool isRepeated = Array.Exists(
            survivors, static run => run.Events.Count(static one => one.Kind == ReportEventKind.WritesStop) > 1);
        RunReport longest = survivors.AsEnumerable().Reverse().MaxBy(static run => RunReport.Round(run.Standstill))!;
        string worst = $"{outages.Max} at worst"
            + (ReferenceEquals(longest, runs[^1]) ? "" : string.Create(CultureInfo.InvariantCulture, $" (seed {longest.Seed})"));
        string stop = isRepeated ? "writes stop more than once, and the longest outage lasts" : "writes stop for";
        return outages switch
        {
            { Max.Nanos: 0 } => "writes do not stop",
            _ when outages.Min == outages.Max => $"{stop} {outages.Max}",
            { Median.Nanos: 0 } => $"writes usually do not stop, and stop for {worst}",
            _ => $"{stop} {outages.Median} in a typical run, and {worst}",
        };
    }

    // Names servers only if they are the same in all of these runs.
    private static string CommonWording(RunReport[] subset, params Func<RunReport, string>[] wordings)
    {
        bool IsCommon(Func<RunReport, string> wording) => subset.Select(wording).Distinct(StringComparer.Ordinal).Count() == 1;
        Func<RunReport, string> common = wordings.First(IsCommon);
        return common(subset[0]);
    }

    private static string DescribeFaults(
        RunReport[] subset, Func<RunReport, IReadOnlyList<(string Name, ServerFault Fault)>> faults) =>
        CommonWording(
            subset,
            run => faults(run).Count > 0 ? ServerFaults.Describe(faults(run)) : DescribeLoss(run),
            run => faults(run).Count > 0 ? $"a server {faults(run)[0].Fault.Description()}" : "it is lost",
            static _ => "something is wrong");

    private static string DescribeLoss(RunReport run) => run.HasDataLoss ? "data is lost" : "writes fail";

    private static string DescribeRemovals(RunReport[] subset) => CommonWording(
        subset,
        static run => ReportText.Clause($"{ReportText.Who} is removed and stay{ReportText.Singular} away", run.Removed),
        static run => run.Removed.Count == 1
            ? "one server is removed and stays away"
            : string.Create(CultureInfo.InvariantCulture, $"{run.Removed.Count} servers are removed and stay away"),
        static _ => "servers are removed and stay away");

    private string Describe(FinalState state, RunReport[] subset)
    {
        string share = InRuns(subset.Length);
        Duration latest = subset.Max(RecoveredAt);
        string atTheLatest = subset.Length > 1 ? " at the latest" : "";
        string since = latest == Duration.Zero ? "" : $" by {RunReport.Round(latest)}{atTheLatest}";
        return state switch
        {
            FinalState.NoLeader => $"There is no leader at the end {share}.",
            FinalState.Unhealthy => $"The cluster is unhealthy at the end {share}.",
            FinalState.NotChecked => $"A new leader has not checked the health yet at the end {share}.",
            FinalState.FalselyHealthy =>
                $"The cluster looks healthy at the end {share}, although "
                    + $"{DescribeFaults(subset, static run => run.FinalFaults)}.",
            FinalState.ServersRemoved => $"I{share[1..]}, {DescribeRemovals(subset)}. The remaining servers are healthy{since}.",
            FinalState.Recovered => $"All servers are healthy again {share},{since}.",
            FinalState.FaultUndetected =>
                $"The cluster looks healthy throughout {share}, even while "
                    + $"{DescribeFaults(subset, static run => run.UndetectedFaults)}.",
            _ => $"All servers stay healthy {share}.",
        };
    }

    private string InRuns(int count) =>
        runs.Count == 1 ? "in this run" : string.Create(CultureInfo.InvariantCulture, $"in {count} of {runs.Count} runs");
}
