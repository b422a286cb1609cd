using System.Globalization;

namespace RaftSim.Simulation.Stories;

/// <summary>Summarizes the reports of many runs in a few sentences.</summary>
/// <param name="runs">The run reports.</param>
internal sealed class StorySummary(IReadOnlyList<RunStory> runs)
{
    // The times of one event differ by this much merely because clients write at random moments.
    private static readonly Duration _noise = Duration.Seconds(2);

    // The final state of a run, from worst to best. Each run has exactly one.
    private enum Ending : byte
    {
        NoLeader,
        Unhealthy,
        OnlyLooksHealthy,
        Smaller,
        Recovered,
        Unnoticed,
        Undisturbed,
    }

    /// <summary>Returns one line: whether the cluster survives, in how many runs, and for how long writes stop.</summary>
    public string Verdict()
    {
        RunStory[] survivors = [.. runs.Where(static run => run.Survives)];
        RunStory[] emptied = [.. runs.Where(static run => run.LosesData)];
        RunStory[] stopped = [.. runs.Where(static run => run is { LosesData: false, LostAt: not null })];
        int lost = emptied.Length + stopped.Length;
        int unknown = runs.Count - survivors.Length - lost;
        List<string> sentences = [];
        if (unknown > 0)
        {
            sentences.Add($"There is no verdict {In(unknown)}: a checker found a bug in RaftSim.");
        }

        if (lost > 0)
        {
            string data = emptied.Length == lost ? "" : string.Create(CultureInfo.InvariantCulture, $" in {emptied.Length}");
            string[] reasons =
            [
                .. emptied.Length > 0 ? (string[])[$"committed data is lost{data}"] : [],
                .. stopped.Length > 0 ? (string[])[$"writes stop {When(stopped)} and do not resume"] : [],
            ];
            sentences.Add($"The cluster is lost {In(lost)}: {string.Join("; in the others, ", reasons)}.");
        }

        if (survivors.Length > 0)
        {
            sentences.Add($"{(lost > 0 ? "It" : "The cluster")} survives {In(survivors.Length)}; {Waits(survivors)}.");
        }

        return string.Join(' ', sentences);
    }

    /// <summary>Returns a sentence about the reported health for each way in which runs end.</summary>
    public IReadOnlyList<string> Health() =>
    [
        .. runs.Where(static run => run.Result.Violation is null).GroupBy(EndingOf).OrderBy(static group => group.Key)
            .Select(group => Describe(group.Key, [.. group])),
    ];

    private static Ending EndingOf(RunStory run) => run switch
    {
        { Lines: [.., { Health: StoryHealth.NoLeader }] } => Ending.NoLeader,
        { HealthyFrom: null } => Ending.Unhealthy,
        { Survives: false } or { LastTroubles.Count: > 0 } => Ending.OnlyLooksHealthy,
        { Removed.Count: > 0 } => Ending.Smaller,
        { HealthyFrom.Nanos: > 0 } => Ending.Recovered,
        { HiddenTroubles.Count: > 0 } => Ending.Unnoticed,
        _ => Ending.Undisturbed,
    };

    // A cluster is also healthy while a server is removed or awaits promotion, but it has not recovered then.
    private static Duration WholeFrom(RunStory run) => run.HealthyFrom is { Nanos: > 0 } from
        ? run.Events.Where(static one => one.Kind is StoryEventKind.Admitted or StoryEventKind.Promoted)
            .Select(static one => one.At).Append(from).Max()
        : Duration.Zero;

    private static string When(RunStory[] lost)
    {
        TimeRange times = TimeRange.Of(lost.Select(static run => run.LostAt!.Value));
        return times.Latest - times.Earliest <= _noise
            ? $"at {RunStory.Round(times.Median)}"
            : $"between {RunStory.Round(times.Earliest)} and {RunStory.Round(times.Latest)}";
    }

    private string Waits(RunStory[] survivors)
    {
        TimeRange waits = TimeRange.Of(survivors.Select(static run => RunStory.Round(run.Standstill)));
        bool isRepeated = Array.Exists(
            survivors, static run => run.Events.Count(static one => one.Kind == StoryEventKind.WritesStop) > 1);
        RunStory longest = survivors.AsEnumerable().Reverse().MaxBy(static run => RunStory.Round(run.Standstill))!;
        string worst = $"{waits.Latest} at worst"
            + (ReferenceEquals(longest, runs[^1]) ? "" : string.Create(CultureInfo.InvariantCulture, $" (seed {longest.Seed})"));
        string stop = isRepeated ? "writes stop more than once, and the longest outage lasts" : "writes stop for";
        return waits switch
        {
            { Latest.Nanos: 0 } => "writes do not stop",
            _ when waits.Earliest == waits.Latest => $"{stop} {waits.Latest}",
            { Median.Nanos: 0 } => $"writes usually do not stop, and stop for {worst}",
            _ => $"{stop} {waits.Median} in a typical run, and {worst}",
        };
    }

    // Names servers only if they are the same in all of these runs.
    private static string Common(RunStory[] some, params Func<RunStory, string>[] wordings) => wordings
        .Select(wording => some.Select(wording).Distinct(StringComparer.Ordinal).ToArray())
        .First(static texts => texts.Length == 1)[0];

    private static string Although(RunStory[] some, Func<RunStory, IReadOnlyList<(string Name, Trouble Trouble)>> troubles) =>
        Common(
            some,
            run => troubles(run).Count > 0 ? Troubles.Describe(troubles(run)) : Loss(run),
            run => troubles(run).Count > 0 ? $"a server {troubles(run)[0].Trouble.Words()}" : "it is lost",
            static _ => "something is wrong");

    private static string Loss(RunStory run) => run.LosesData ? "data is lost" : "writes fail";

    private static string Removals(RunStory[] some) => Common(
        some,
        static run => StoryText.Clause($"{StoryText.Who} is removed and stay{StoryText.Singular} away", run.Removed),
        static run => run.Removed.Count == 1
            ? "one server is removed and stays away"
            : string.Create(CultureInfo.InvariantCulture, $"{run.Removed.Count} servers are removed and stay away"),
        static _ => "servers are removed and stay away");

    private string Describe(Ending ending, RunStory[] some)
    {
        string share = In(some.Length);
        Duration latest = some.Max(WholeFrom);
        string since = latest == Duration.Zero ? "" : $" by {RunStory.Round(latest)}{(some.Length > 1 ? " at the latest" : "")}";
        return ending switch
        {
            Ending.NoLeader => $"There is no leader at the end {share}.",
            Ending.Unhealthy => $"The cluster is unhealthy at the end {share}.",
            Ending.OnlyLooksHealthy =>
                $"The cluster looks healthy at the end {share}, although {Although(some, static run => run.LastTroubles)}.",
            Ending.Smaller => $"I{share[1..]}, {Removals(some)}. The remaining servers are healthy{since}.",
            Ending.Recovered => $"All servers are healthy again {share},{since}.",
            Ending.Unnoticed =>
                $"The cluster looks healthy throughout {share}, even while {Although(some, static run => run.HiddenTroubles)}.",
            _ => $"All servers stay healthy {share}.",
        };
    }

    private string In(int count) =>
        runs.Count == 1 ? "in this run" : string.Create(CultureInfo.InvariantCulture, $"in {count} of {runs.Count} runs");
}
