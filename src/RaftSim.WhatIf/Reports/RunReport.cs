using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.WhatIf.Reports;

/// <summary>The report of a run, as an operator would have observed it: <see cref="ScenarioReports.Tell"/>.</summary>
internal sealed record RunReport
{
    /// <summary>The seed of the run.</summary>
    public required ulong Seed { get; init; }

    /// <summary>The lines of the report in chronological order. The last line describes the end.</summary>
    public required IReadOnlyList<ReportLine> Lines { get; init; }

    /// <summary>Each failed expectation, with the actual state.</summary>
    public required IReadOnlyList<string> Broken { get; init; }

    /// <summary>The total time without a leader.</summary>
    public required Duration Leaderless { get; init; }

    /// <summary>
    /// The total time with a reported failure tolerance of 0: one more failure would have stopped the cluster, or no leader
    /// had checked it.
    /// </summary>
    public required Duration OnTheBrink { get; init; }

    /// <summary>
    /// The time since which all servers were healthy; 0 if they always were, null if they are not at the end.
    /// </summary>
    public required Duration? HealthyFrom { get; init; }

    /// <summary>The time from the start of the servers to the start of the report.</summary>
    public required Duration StartedAt { get; init; }

    /// <summary>The result of the run. A violation in it is a defect of the servers, not an outcome of the scenario.</summary>
    public required SimulationResult Result { get; init; }

    /// <summary>
    /// The longest write unavailability: the longest time without a completed write. It includes time without a leader or without
    /// any server to call, and an outage that lasts to the end.
    /// </summary>
    public Duration Standstill => LongestOutage ?? Result.Times.Standstill;

    /// <summary>Whether the cluster accepts writes at the end, and has lost no data.</summary>
    internal bool Survives => LostAt is null && !HasDataLoss && Result.Violation is null;

    /// <summary>When writes stopped permanently; null if they did not.</summary>
    internal Duration? LostAt { get; init; }

    /// <summary>Whether committed entries were lost.</summary>
    internal bool HasDataLoss { get; init; }

    /// <summary>The longest time in which no write could complete; null if it was not measured.</summary>
    internal Duration? LongestOutage { get; init; }

    /// <summary>The events from which the lines are made, in order of time.</summary>
    internal IReadOnlyList<ReportEvent> Events { get; init; } = [];

    /// <summary>Every change of the reported health. The first is at 0.</summary>
    internal IReadOnlyList<HealthSample> HealthSamples { get; init; } = [];

    /// <summary>The lines, with each long period of health flapping collapsed into one line.</summary>
    internal IReadOnlyList<ReportLine> ShortLines { get => field ?? Lines; init; }

    /// <summary>Every change of a server's state, for the timeline chart.</summary>
    internal IReadOnlyList<(Duration At, int Server, TimelineStatus State)> StateChanges { get; init; } = [];

    /// <summary>The resilience at the start.</summary>
    internal Resilience Before { get; init; }

    /// <summary>The resilience at the end.</summary>
    internal Resilience After { get; init; }

    /// <summary>The fewest working voters and the lowest real failure tolerance at any time.</summary>
    internal Resilience Lowest { get; init; }

    /// <summary>Whether the run ends with fewer working voters, or with less failure tolerance.</summary>
    internal bool IsDegraded => After.Voters < Before.Voters || After.Tolerance < Before.Tolerance;

    /// <summary>The leader at the end; null for none.</summary>
    internal int? Leader { get; init; }

    /// <summary>The voters at the end, according to the last committed configuration.</summary>
    internal IReadOnlyList<int> Voters { get; init; } = [];

    /// <summary>The other members at the end.</summary>
    internal IReadOnlyList<int> NonVoters { get; init; } = [];

    /// <summary>The names of the servers that were removed and did not return.</summary>
    internal IReadOnlyList<string> Removed { get; init; } = [];

    /// <summary>The members that are down at the end and still have their data, and the removed servers that are down.</summary>
    internal IReadOnlyList<int> Down { get; init; } = [];

    /// <summary>The members that are faulty at the end.</summary>
    internal IReadOnlyList<(string Name, ServerFault Fault)> FinalFaults { get; init; } = [];

    /// <summary>The members that were at some time faulty while reported as healthy.</summary>
    internal IReadOnlyList<(string Name, ServerFault Fault)> UndetectedFaults { get; init; } = [];

    /// <summary>Rounds a time for display: to tenths of a second, and to whole seconds from ten seconds on.</summary>
    public static Duration Round(Duration time)
    {
        Duration step = time < Duration.Seconds(10) ? Duration.Milliseconds(100) : Duration.Seconds(1);
        return new((time.Nanos + (step.Nanos / 2)) / step.Nanos * step.Nanos);
    }
}
