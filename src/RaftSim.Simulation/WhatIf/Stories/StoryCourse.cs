using System.Globalization;

namespace RaftSim.Simulation.Stories;

/// <summary>Compares runs, regardless of which servers the seed has chosen in them.</summary>
internal static class StoryCourse
{
    private static readonly Duration _sameTime = Duration.Seconds(3);
    private static readonly Duration _sameWait = Duration.Seconds(1);

    /// <summary>
    /// Returns a key for the outcome of a run. Runs have equal keys if they have the same per-server event sequences and the same
    /// final state.
    /// </summary>
    public static string Of(RunStory story)
    {
        IEnumerable<string> histories = Labelled(story).Where(static one => Counts(one.Event.Kind))
            .GroupBy(static one => SubjectOf(one.Event))
            .Select(static history => History([.. history]))
            .Order(StringComparer.Ordinal);
        StoryLine end = story.Lines[^1];
        return string.Create(CultureInfo.InvariantCulture,
            $"{string.Join(';', histories)} {story.Survives} {end.Health} {end.FailureTolerance} {story.Voters.Count} "
                + $"{story.NonVoters.Count} {string.Join(',', story.LastTroubles.Select(static one => one.Trouble).Order())}");
    }

    /// <summary>Returns whether two runs show the same events in the same order, at about the same times.</summary>
    public static bool AreAlike(RunStory one, RunStory other)
    {
        (StoryEvent Event, string Label)[] first = Told(one);
        (StoryEvent Event, string Label)[] second = Told(other);
        return first.Length == second.Length && AreClose(one.Standstill, other.Standstill, _sameWait)
            && first.Zip(second).All(static pair => string.Equals(pair.First.Label, pair.Second.Label, StringComparison.Ordinal)
                && AreClose(pair.First.Event.At, pair.Second.Event.At, _sameTime));

        static (StoryEvent, string)[] Told(RunStory story) => [.. Labelled(story).Where(static one => one.Event.Form.Length > 0)];

        static bool AreClose(Duration one, Duration other, Duration most) => one - other <= most && other - one <= most;
    }

    /// <summary>Returns a name for each event of a run. Its counterpart in another run has the same name.</summary>
    public static string[] NamesOf(RunStory story)
    {
        SortedDictionary<string, int> counts = new(StringComparer.Ordinal);
        return
        [
            .. Labelled(story).Select(one => string.Create(
                CultureInfo.InvariantCulture, $"{one.Label} {counts[one.Label] = counts.GetValueOrDefault(one.Label) + 1}")),
        ];
    }

    // Whether a health check shows a server as unhealthy just before its removal depends on timing, so that event is ignored.
    private static string History((StoryEvent Event, string Label)[] events) => string.Join(',', events
        .Where((one, at) => one.Event.Kind != StoryEventKind.Unhealthy || at + 1 == events.Length
            || events[at + 1].Event.Kind != StoryEventKind.Removed)
        .Select(static one => one.Label));

    // The other kinds accompany these, or appear only above a duration threshold.
    private static bool Counts(StoryEventKind kind) => kind is StoryEventKind.NewLeader or StoryEventKind.Unhealthy
        or StoryEventKind.HealthyAgain or StoryEventKind.Removed or StoryEventKind.Admitted or StoryEventKind.Promoted
        or StoryEventKind.Demoted or StoryEventKind.Refused or StoryEventKind.DataLost or StoryEventKind.Broken
        or StoryEventKind.Violation;

    // Which server wins an election is random, so a new leader counts as a cluster-wide event.
    private static int SubjectOf(StoryEvent happened) => happened.Kind == StoryEventKind.NewLeader ? -1 : happened.Server;

    // Labels each event with its key and with the number of the last action on its server, or else of the last action of all.
    private static IEnumerable<(StoryEvent Event, string Label)> Labelled(RunStory story)
    {
        SortedDictionary<int, int> lastActions = [];
        int actions = 0;
        Duration? last = null;
        foreach (StoryEvent happened in story.Events)
        {
            if (happened.Kind == StoryEventKind.Action)
            {
                (actions, last) = (actions + (happened.At == last ? 0 : 1), happened.At);
                lastActions[happened.Server] = lastActions[-1] = actions;
            }

            int cause = lastActions.GetValueOrDefault(SubjectOf(happened), actions);
            yield return (happened, string.Create(CultureInfo.InvariantCulture, $"{cause} {happened.Key}"));
        }
    }
}
