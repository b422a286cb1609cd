using System.Globalization;

namespace RaftSim.Simulation.Stories;

/// <summary>Compares runs, whichever servers the seed has chosen in them.</summary>
internal static class StoryCourse
{
    private static readonly Duration _sameTime = Duration.Seconds(3);
    private static readonly Duration _sameWait = Duration.Seconds(1);

    /// <summary>
    /// Returns the outcome of a run as a text. It is equal for runs in which the same things happen to the servers, as often, in
    /// the same order and between the same actions, and which end alike.
    /// </summary>
    public static string Of(RunStory story)
    {
        IEnumerable<string> histories = WithSteps(story).Where(static one => Counts(one.Event.Kind))
            .GroupBy(static one => one.Event.Kind == StoryEventKind.NewLeader ? -1 : one.Event.Server)
            .Select(static history => string.Join(',', history.Select(static one => one.Label)))
            .Order(StringComparer.Ordinal);
        StoryLine end = story.Lines[^1];
        return string.Create(CultureInfo.InvariantCulture,
            $"{string.Join(';', histories)} {story.Survives} {end.Health} {end.FailureTolerance} {story.Voters.Count} "
                + $"{story.NonVoters.Count} {string.Join(',', story.LastTroubles.Select(static one => one.Trouble).Order())}");
    }

    /// <summary>Returns whether two runs with the same outcome also have their events at about the same times.</summary>
    public static bool AreAlike(RunStory one, RunStory other)
    {
        (StoryEvent Event, string Label)[] first = Told(one);
        (StoryEvent Event, string Label)[] second = Told(other);
        return first.Length == second.Length && AreClose(one.Standstill, other.Standstill, _sameWait)
            && first.Zip(second).All(static pair => string.Equals(pair.First.Label, pair.Second.Label, StringComparison.Ordinal)
                && AreClose(pair.First.Event.At, pair.Second.Event.At, _sameTime));

        static (StoryEvent, string)[] Told(RunStory story) => [.. WithSteps(story).Where(static one => one.Event.Form.Length > 0)];

        static bool AreClose(Duration one, Duration other, Duration most) => one - other <= most && other - one <= most;
    }

    /// <summary>Returns the times of an event of a run, by its index, in each of the runs that has a counterpart to it.</summary>
    public static IEnumerable<Duration> TimesOf(RunStory story, int index, IEnumerable<RunStory> runs)
    {
        string[] labels = [.. WithSteps(story).Take(index + 1).Select(static one => one.Label)];
        int earlier = labels.Count(IsSame) - 1;
        return runs.SelectMany(run => WithSteps(run).Where(one => IsSame(one.Label)).Skip(earlier).Take(1))
            .Select(static one => one.Event.At);

        bool IsSame(string label) => string.Equals(label, labels[^1], StringComparison.Ordinal);
    }

    // The other kinds follow from these, or appear only above a threshold of time.
    private static bool Counts(StoryEventKind kind) => kind is not (StoryEventKind.Action or StoryEventKind.Remark
        or StoryEventKind.NoLeader or StoryEventKind.WritesStop or StoryEventKind.WritesResume or StoryEventKind.LooksHealthy);

    // Labels each event with its key and the number of moments with actions so far.
    private static IEnumerable<(StoryEvent Event, string Label)> WithSteps(RunStory story)
    {
        int steps = 0;
        Duration? last = null;
        foreach (StoryEvent happened in story.Events)
        {
            if (happened.Kind == StoryEventKind.Action && happened.At != last)
            {
                (steps, last) = (steps + 1, happened.At);
            }

            yield return (happened, string.Create(CultureInfo.InvariantCulture, $"{steps} {happened.Key}"));
        }
    }
}
