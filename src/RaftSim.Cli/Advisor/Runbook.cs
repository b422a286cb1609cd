using RaftSim.Cli.Commands.WhatIf;
using RaftSim.Simulation;
using RaftSim.Simulation.Nomad;
using RaftSim.Simulation.Scenarios;
using RaftSim.Simulation.Stories;

namespace RaftSim.Cli.Advisor;

/// <summary>One wait of a runbook.</summary>
/// <param name="Name">The machine-readable name.</param>
/// <param name="Title">Between which steps to wait.</param>
/// <param name="Condition">What ends the wait.</param>
/// <param name="Needed">The shortest wait that was enough in all runs; null if none was.</param>
/// <param name="Otherwise">What to do if no wait is enough.</param>
internal sealed record RunbookWait(string Name, string Title, string Condition, Duration? Needed, string Otherwise)
{
    /// <summary>The wait with its margin.</summary>
    public Duration? Advised => Needed is { } needed ? WithMargin(needed) : null;

    /// <summary>The runbook entry as a sentence.</summary>
    public string Text => Needed is null
        ? $"{Title}: no wait is enough. {Otherwise}"
        : $"{Title}: wait until {Condition}. Estimate: {Advised}{Basis}.";

    /// <summary>What the estimate assumes, to follow it in the sentence.</summary>
    public string Basis { get; init; } = "";

    /// <summary>Adds a safety margin of 25 % plus 10 s.</summary>
    public static Duration WithMargin(Duration needed) => RoundUp(needed + (needed / 4) + Duration.Seconds(10), 5);

    /// <summary>Rounds a time up to a multiple of some seconds.</summary>
    public static Duration RoundUp(Duration time, int seconds) =>
        Duration.Seconds(seconds) * ((time.Nanos + Duration.Seconds(seconds).Nanos - 1) / Duration.Seconds(seconds).Nanos);
}

/// <summary>Searches for the times that an operator must leave between two steps, whichever servers they concern.</summary>
/// <param name="cluster">The base scenario, without any steps.</param>
/// <param name="tolerance">The cluster's failure tolerance.</param>
/// <param name="runs">The scenario runner.</param>
internal sealed class Runbook(AskedQuestion cluster, int tolerance, WhatIfRuns runs)
{
    private const string Label = "runbook";
    private const string Grow = "First give the cluster a failure tolerance.";
    private const int RebootLengths = 17;

    private readonly ScenarioCluster _servers = cluster.Scenario.Cluster;
    private readonly WaitConditions _until = new(cluster.Scenario.Cluster);
    private readonly int[] _living = cluster.Living;
    private readonly Duration _removal = RollingPlan.TimeToRemove(cluster.Scenario.Cluster);
    private readonly Duration _promotion = RollingPlan.TimeToPromote(cluster.Scenario.Cluster) + Adversity.StartMax;

    private static Duration Start => WhatIfSubject.Start;

    // Settings of many minutes make runs long, but no more varied.
    private ulong[] Seeds => _removal + _promotion > Duration.Seconds(600) ? SeedList.Own(10) : SeedList.Own();

    /// <summary>Returns the waiting times; none if the search was interrupted, or no voter is up.</summary>
    public RunbookWait[] Search()
    {
        RunbookWait[] waits = _living.Length == 0 ? [] : [Reboot(), .. Replacement(), NextFailure()];
        return runs.IsInterrupted ? [] : waits;
    }

    // Reboots of all lengths, up to one during which autopilot removes the server.
    private RunbookWait Reboot()
    {
        RunStory[] stories = tolerance == 0 ? [] : runs.Run(
            seed => Ask(
                Back(seed) + (_promotion * 2), new(Start, $"stop {Name(seed)}"), new(Back(seed), $"restart {Name(seed)}")),
            Seeds, Label);
        Duration? needed = Longest(stories, story => IsRemoved(story) ? null : Unrest(story, Back(story.Seed)));
        string otherwise = tolerance == 0 ? Grow : "Check that each server votes again.";
        const string Title = "From starting a rebooted server to stopping the next";
        return new("reboot", Title, _until.Started("that server"), needed, otherwise);

        Duration Back(ulong seed) => Start + Duration.Seconds(5) + (_removal * (long)(seed % RebootLengths) / RebootLengths);
    }

    private RunbookWait[] Replacement()
    {
        // Replaced machines are switched off, and a later server of Nomad waits for each of them in retry_join.
        JoinList? list = _servers.Product == Product.RaftSim ? null : new(_servers, cluster.Founders);
        int silent = (list?.ReplaceableCount + list?.SilentCount) ?? 0;
        Duration joining = Adversity.StartMax + (Wires.DialTimeout * silent);
        Duration stop = Start + _promotion + joining - Adversity.StartMax;
        RunStory[] stories = runs.Run(
            seed => Ask(stop + (_removal * 3), new(Start, $"add 1{Zone(seed)}"), new(stop, $"stop {Name(seed)}"))
                with { StartDelay = Adversity.StartMax + (Wires.DialTimeout * (list?.ReplaceableCount ?? 0)) },
            Seeds, Label);

        // A standby gets no vote, but must be stable before it can take one over.
        Duration stable = joining + _servers.Config.ServerStabilizationTime;
        Duration? joined = Longest(stories, story => new[] { stable, Unrest(story, Start, stop) }.Max());
        Duration? removed = Longest(stories, story => IsRemoved(story) ? Unrest(story, stop) : null);
        return
        [
            new("replace-join", "From starting a new server to stopping the one that it replaces",
                _until.Started("the new server"), joined, Grow)
            {
                Basis = silent == 0 ? "" : $", of which {Wires.DialTimeout * silent} are for switched-off machines in retry_join",
            },
            new("replace-remove", "From stopping that server to the next replacement", _until.Removed("it"), removed,
                joined is null ? Grow : "Remove it yourself, because autopilot keeps it."),
        ];

        string Zone(ulong seed) => _servers.ZoneOf(Server(seed), cluster.Founders) is { Length: > 0 } zone ? $" zone {zone}" : "";
    }

    private RunbookWait NextFailure()
    {
        Duration step = RunbookWait.RoundUp(_removal / 18, 1);
        Duration? needed = Enumerable.Range(1, tolerance > 0 && IsSurvived(step * 54) ? 54 : 0).Select(steps => step * steps)
            .Where(pause => IsSurvived(pause) && IsSurvived(RunbookWait.WithMargin(pause))).Cast<Duration?>().FirstOrDefault();
        string title = tolerance > 1
            ? $"A second failure is survived immediately. From {tolerance} failures until one more is survived"
            : "From one failure until a second is survived";
        string otherwise = tolerance == 0 ? Grow : "Replace a dead server immediately.";
        return new("next-failure", title, _until.Removed("the dead servers"), needed, otherwise);

        bool IsSurvived(Duration pause)
        {
            SimScenario question =
                Ask(Start + pause + step, new(Start, $"crash any {tolerance} voters"), new(Start + pause, "crash any 1 voters"));
            return runs.Passes(_ => question, Seeds, Label);
        }
    }

    private static Duration? Longest(RunStory[] stories, Func<RunStory, Duration?> measure) =>
        stories.Length > 0 && Array.TrueForAll(stories, story => story.Survives && measure(story) is not null)
            ? RunbookWait.RoundUp(stories.Max(measure)!.Value, 1)
            : null;

    // How long after a step the servers' roles and fault states keep changing. Until then, a next step would hit a degraded
    // cluster.
    private static Duration Unrest(RunStory story, Duration from, Duration? until = null) => story.Lanes
        .GroupBy(static change => change.Server)
        .SelectMany(static lane => lane.Prepend(default).Zip(lane))
        .Where(static pair => pair.First.State with { IsUnhealthy = false } != pair.Second.State with { IsUnhealthy = false })
        .Select(static pair => pair.Second.At).Where(at => !(at >= until)).Append(from).Max() - from;

    private int Server(ulong seed) => _living[(int)(seed % (ulong)_living.Length)];

    private string Name(ulong seed) => _servers.NameOf(Server(seed));

    private bool IsRemoved(RunStory story) => story.Removed.Contains(Name(story.Seed), StringComparer.Ordinal);

    private SimScenario Ask(Duration length, TimedLine first, TimedLine second)
    {
        SimScenario frame = cluster.Scenario with { Duration = length, Nevers = [] };
        SimScenario question = cluster.Changed(WhatIfOptions.CheckUp, "", frame, [first, second]).Scenario;
        return question with { StartDelay = Adversity.StartMax };
    }
}
