using RaftSim.Simulation;
using RaftSim.Simulation.Scenarios;
using RaftSim.WhatIf.Nomad;
using RaftSim.WhatIf.Reports;

namespace RaftSim.WhatIf.Advisor;

/// <summary>One wait of a runbook.</summary>
/// <param name="Name">The machine-readable name.</param>
/// <param name="Title">Between which steps to wait.</param>
/// <param name="Condition">What ends the wait.</param>
/// <param name="MinimumWait">The shortest wait that was enough in all runs; null if none was.</param>
/// <param name="Fallback">What to do if no wait is enough.</param>
internal sealed record RunbookWait(string Name, string Title, string Condition, Duration? MinimumWait, string Fallback)
{
    /// <summary>The minimum wait plus a safety margin.</summary>
    public Duration? RecommendedWait => MinimumWait is { } needed ? WithMargin(needed) : null;

    /// <summary>The runbook entry as a sentence.</summary>
    public string Text => MinimumWait is null
        ? $"{Title}: no wait is enough. {Fallback}"
        : $"{Title}: wait until {Condition}. Estimate: {RecommendedWait}{AssumptionNote}.";

    /// <summary>What the estimate assumes, to follow it in the sentence.</summary>
    public string AssumptionNote { get; init; } = "";

    /// <summary>Adds a safety margin of 25 % plus 10 s.</summary>
    public static Duration WithMargin(Duration needed) => RoundUp(needed + (needed / 4) + Duration.Seconds(10), 5);

    /// <summary>Rounds a time up to a multiple of some seconds.</summary>
    public static Duration RoundUp(Duration time, int seconds) =>
        Duration.Seconds(seconds) * ((time.Nanos + Duration.Seconds(seconds).Nanos - 1) / Duration.Seconds(seconds).Nanos);
}

/// <summary>Searches for the times that an operator must leave between two steps, whichever servers they concern.</summary>
/// <param name="cluster">The base scenario, without any steps.</param>
/// <param name="tolerance">The cluster's failure tolerance.</param>
/// <param name="runner">The scenario runner.</param>
internal sealed class Runbook(WhatIfScenario cluster, int tolerance, IWhatIfRunner runner)
{
    /// <summary>The number of steps in the progress of <see cref="Search"/>.</summary>
    public const int StepCount = 3;

    private const string Label = "runbook";
    private const string NoTolerance = "First give the cluster a failure tolerance.";
    private const int RebootLengths = 17;
    private const int GapStepsMax = 54;

    private readonly ScenarioCluster _servers = cluster.Scenario.Cluster;
    private readonly WaitConditions _conditions = new(cluster.Scenario.Cluster);
    private readonly int[] _liveVoters = cluster.LiveVoters;
    private readonly Duration _timeToRemove = RollingPlan.TimeToRemove(cluster.Scenario.Cluster);
    private readonly Duration _timeToPromote = RollingPlan.TimeToPromote(cluster.Scenario.Cluster) + TimingJitter.StartDelayMax;

    private static Duration Start => WhatIfScenario.FirstEventTime;

    // Settings of many minutes make runs long, but no more varied.
    private ulong[] Seeds => _timeToRemove + _timeToPromote > Duration.Seconds(600)
        ? WhatIfScenario.AuxiliarySeeds(10)
        : WhatIfScenario.AuxiliarySeeds();

    /// <summary>Returns the waiting times; none if the search was interrupted, or no voter is up.</summary>
    public RunbookWait[] Search()
    {
        RunbookWait[] waits = _liveVoters.Length == 0 ? [] : [Reboot(), .. Replacement(), NextFailure()];
        return runner.IsInterrupted ? [] : waits;
    }

    // Reboots of all lengths, up to one during which autopilot removes the server.
    private RunbookWait Reboot()
    {
        runner.BeginStep();
        RunReport[] reports = tolerance == 0 ? [] : runner.Run(ScenarioOf, Seeds, Label);
        Duration? needed = Longest(reports, report => IsRemoved(report) ? null : SettlingTime(report, RestartAt(report.Seed)));
        string fallback = tolerance == 0 ? NoTolerance : "Check that each server votes again.";
        const string Title = "From starting a rebooted server to stopping the next";
        return new("reboot", Title, _conditions.Started("that server"), needed, fallback);

        SimScenario ScenarioOf(ulong seed) => Build(
            RestartAt(seed) + (_timeToPromote * 2),
            new(Start, $"stop {Name(seed)}"),
            new(RestartAt(seed), $"restart {Name(seed)}"));

        Duration RestartAt(ulong seed) =>
            Start + Duration.Seconds(5) + (_timeToRemove * (long)(seed % RebootLengths) / RebootLengths);
    }

    private RunbookWait[] Replacement()
    {
        runner.BeginStep();

        // Replaced machines are switched off, and a later server of Nomad waits for each of them in retry_join.
        JoinList? list = _servers.Product == Product.RaftSim ? null : new(_servers, cluster.InitialSize);
        int replaced = list?.ReplaceableCount ?? 0;
        int unreachable = replaced + (list?.UnresponsiveCount ?? 0);
        Duration joinDuration = TimingJitter.StartDelayMax + (NomadNetwork.DialTimeout * unreachable);
        Duration stop = Start + _timeToPromote + joinDuration - TimingJitter.StartDelayMax;
        RunReport[] reports = runner.Run(
            seed => Build(stop + (_timeToRemove * 3), new(Start, $"add 1{Zone(seed)}"), new(stop, $"stop {Name(seed)}"))
                with { StartDelay = TimingJitter.StartDelayMax + (NomadNetwork.DialTimeout * replaced) },
            Seeds, Label);

        // A zone standby stays a non-voter, but must be stable before it can be promoted.
        Duration stable = joinDuration + _servers.Config.ServerStabilizationTime;
        Duration? joined = Longest(reports, report => new[] { stable, SettlingTime(report, Start, stop) }.Max());
        Duration? removed = Longest(reports, report => IsRemoved(report) ? SettlingTime(report, stop) : null);
        return
        [
            new("replace-join", "From starting a new server to stopping the one that it replaces",
                _conditions.Started("the new server"), joined, NoTolerance)
            {
                AssumptionNote = unreachable == 0 ? ""
                    : $", of which {NomadNetwork.DialTimeout * unreachable} are for switched-off machines in retry_join",
            },
            new("replace-remove", "From stopping that server to the next replacement", _conditions.Removed("it"), removed,
                joined is null ? NoTolerance : "Remove it yourself, because autopilot keeps it."),
        ];

        string Zone(ulong seed) =>
            _servers.ZoneOf(Server(seed), cluster.InitialSize) is { Length: > 0 } zone ? $" zone {zone}" : "";
    }

    private RunbookWait NextFailure()
    {
        runner.BeginStep();
        Duration step = RunbookWait.RoundUp(_timeToRemove / 18, 1);
        IEnumerable<Duration> safeGaps = Enumerable.Range(1, GapStepsMax).Select(steps => step * steps)
            .Where(gap => IsSurvived(gap) && IsSurvived(RunbookWait.WithMargin(gap)));
        bool survivesLongestGap = tolerance > 0 && IsSurvived(step * GapStepsMax);
        Duration? needed = survivesLongestGap ? safeGaps.Cast<Duration?>().FirstOrDefault() : null;
        string title = tolerance > 1
            ? $"A second failure is survived immediately. From {tolerance} failures until one more is survived"
            : "From one failure until a second is survived";
        string fallback = tolerance == 0 ? NoTolerance : "Replace a dead server immediately.";
        return new("next-failure", title, _conditions.Removed("the dead servers"), needed, fallback);

        bool IsSurvived(Duration gap)
        {
            SimScenario scenario =
                Build(Start + gap + step, new(Start, $"crash any {tolerance} voters"), new(Start + gap, "crash any 1 voters"));
            return runner.Passes(_ => scenario, Seeds, Label);
        }
    }

    private static Duration? Longest(RunReport[] reports, Func<RunReport, Duration?> measure) =>
        reports.Length > 0 && Array.TrueForAll(reports, report => report.Survives && measure(report) is not null)
            ? RunbookWait.RoundUp(reports.Max(measure)!.Value, 1)
            : null;

    // How long after a step the servers' roles and fault states keep changing. Until then, a next step would hit a degraded
    // cluster.
    private static Duration SettlingTime(RunReport report, Duration from, Duration? until = null)
    {
        SortedDictionary<int, TimelineStatus> states = [];
        List<Duration> changeTimes = [from];
        foreach ((Duration at, int server, TimelineStatus state) in report.StateChanges)
        {
            TimelineStatus previous = states.GetValueOrDefault(server);
            states[server] = state;
            bool hasChanged = state.Role != previous.Role || state.Fault != previous.Fault;
            if (hasChanged && (until is null || at < until))
            {
                changeTimes.Add(at);
            }
        }

        return changeTimes.Max() - from;
    }

    private int Server(ulong seed) => _liveVoters[(int)(seed % (ulong)_liveVoters.Length)];

    private string Name(ulong seed) => _servers.NameOf(Server(seed));

    private bool IsRemoved(RunReport report) => report.Removed.Contains(Name(report.Seed), StringComparer.Ordinal);

    private SimScenario Build(Duration length, TimedLine first, TimedLine second)
    {
        SimScenario template = cluster.Scenario with { Duration = length, Forbidden = [] };
        SimScenario scenario = cluster.Modify(OptionNames.CheckUp, "", template, [first, second]).Scenario;
        return scenario with { StartDelay = TimingJitter.StartDelayMax };
    }
}
