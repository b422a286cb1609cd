namespace RaftSim.Simulation.Stories;

/// <summary>Combines events into lines. Events within about a second share a line, and so do repeated events.</summary>
internal static class StoryLines
{
    private const int RoundLinesMax = 4;
    private const int RoundsMin = 3;

    private static readonly Duration _together = Duration.Seconds(1);

    /// <summary>Returns the lines for the events, in order of time.</summary>
    /// <param name="events">The events, in any order.</param>
    /// <param name="nameOf">Returns the name of a server.</param>
    /// <param name="reportAt">Returns what the cluster reports at a time.</param>
    public static IReadOnlyList<StoryLine> Make(
        IEnumerable<StoryEvent> events, Func<int, string> nameOf, Func<Duration, (StoryHealth Health, int Tolerance)> reportAt)
    {
        List<StoryLine> lines = [];
        StoryEvent[] sorted = [.. events.OrderBy(one => one.At)];
        for (int from = 0, to; from < sorted.Length; from = to)
        {
            Duration end = sorted[from].At + _together;
            to = from + 1;
            while (to < sorted.Length && sorted[to].At < end)
            {
                to++;
            }

            lines.Add(MakeLine(sorted[from..to], nameOf, reportAt));
        }

        return Shorten(lines);
    }

    private static StoryLine MakeLine(
        StoryEvent[] events, Func<int, string> nameOf, Func<Duration, (StoryHealth Health, int Tolerance)> reportAt)
    {
        List<string> sentences = [];
        foreach (string form in events.Select(one => one.Form).Distinct(StringComparer.Ordinal))
        {
            string[] names =
            [
                .. events.Where(one => one.Server >= 0 && string.Equals(one.Form, form, StringComparison.Ordinal))
                    .Select(one => one.Server).Distinct().Order().Select(nameOf),
            ];
            sentences.Add(StoryText.Sentence(form, names));
        }

        (StoryHealth health, int tolerance) = reportAt(events[^1].At);
        return new StoryLine(events[0].At, health, tolerance, string.Join(' ', sentences))
        {
            Key = string.Join(' ', events.Select(one => $"{(one.Key.Length > 0 ? one.Key : one.Form)} {one.Server}")
                .Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)),
        };
    }

    // A flapping link would otherwise fill pages.
    private static List<StoryLine> Shorten(List<StoryLine> lines)
    {
        List<StoryLine> shortened = [];
        for (int at = 0; at < lines.Count;)
        {
            (int size, int rounds) = Enumerable.Range(1, RoundLinesMax).Select(size => (size, RoundsAt(lines, at, size)))
                .FirstOrDefault(round => round.Item2 >= RoundsMin, (1, 1));
            shortened.AddRange(lines.GetRange(at, size));
            if (rounds > 1)
            {
                StoryLine last = lines[at + (size * rounds) - 1];
                shortened.Add(last with
                {
                    At = lines[at + size].At,
                    Text = $"This repeats {rounds - 1} more times, until {RunStory.Round(last.At)}.",
                });
            }

            at += size * rounds;
        }

        return shortened;
    }

    private static int RoundsAt(List<StoryLine> lines, int at, int size)
    {
        int end = at + size;
        while (end < lines.Count && string.Equals(lines[end].Key, lines[end - size].Key, StringComparison.Ordinal))
        {
            end++;
        }

        return (end - at) / size;
    }
}
