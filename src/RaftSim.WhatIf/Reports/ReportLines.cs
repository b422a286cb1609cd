namespace RaftSim.WhatIf.Reports;

/// <summary>Combines events into lines. Events within about a second share a line, and so do repeated events.</summary>
internal static class ReportLines
{
    private const int CycleLinesMax = 4;
    private const int CyclesMin = 3;
    private const int FlapsShown = 4;

    /// <summary>The time within which events share a line.</summary>
    public static Duration MergeWindow { get; } = Duration.Seconds(1);

    /// <summary>Returns the lines for the events.</summary>
    /// <param name="events">The events, in order of time.</param>
    /// <param name="nameOf">Returns the name of a server.</param>
    /// <param name="reportAt">Returns what the cluster reports at a time, and its real failure tolerance.</param>
    public static IReadOnlyList<ReportLine> Build(
        IEnumerable<ReportEvent> events, Func<int, string> nameOf,
        Func<Duration, (ReportedHealth Health, int Tolerance, int RealTolerance)> reportAt)
    {
        List<ReportLine> lines = [];
        ReportEvent[] all = [.. events];
        for (int from = 0, to; from < all.Length; from = to)
        {
            to = from + 1;
            if (all[from].Template.Length == 0)
            {
                continue;
            }

            while (to < all.Length && SharesLine(all[from], all[to]))
            {
                to++;
            }

            ReportEvent[] visible = Array.FindAll(all[from..to], static one => one.Template.Length > 0);
            (ReportedHealth health, int tolerance, int real) = reportAt(visible[^1].At);
            lines.Add(new(visible[0].At, health, tolerance, Sentences(visible, nameOf))
            {
                Key = string.Join(' ', visible.Select(KeyOf).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)),
                Events = from..to,
                RealTolerance = real,
            });
        }

        return FoldRepetitions(lines, all);
    }

    /// <summary>Collapses most of each long period in which only the health changes into one line.</summary>
    public static IReadOnlyList<ReportLine> FoldFlapping(IReadOnlyList<ReportLine> lines, ReportEvent[] events)
    {
        List<ReportLine> folded = [];
        for (int at = 0; at < lines.Count;)
        {
            int flaps = lines.Skip(at).TakeWhile(line => Array.TrueForAll(events[line.Events], IsFlap)).Count();
            int count = Math.Max(1, flaps);
            bool isLong = count > FlapsShown * 2;
            folded.AddRange(lines.Skip(at).Take(isLong ? FlapsShown : count));
            if (isLong)
            {
                folded.Add(Fold(lines[at + FlapsShown], lines[at + count - 1], events, "The health goes on changing like this"));
            }

            at += count;
        }

        return folded;

        static bool IsFlap(ReportEvent one) => one.Kind is ReportEventKind.Unhealthy or ReportEventKind.HealthyAgain;
    }

    // An action starts a new line, so that it does not get the timestamp of an earlier event that it did not cause.
    private static bool SharesLine(ReportEvent first, ReportEvent next)
    {
        bool startsLine = next.Kind == ReportEventKind.Action && first.Kind != ReportEventKind.Action && next.At != first.At;
        return next.At < first.At + MergeWindow && !startsLine;
    }

    private static string KeyOf(ReportEvent one) => $"{(one.Key.Length > 0 ? one.Key : one.Template)} {one.Server}";

    // Servers share a sentence, unless something else happens to one of them in between.
    private static string Sentences(ReportEvent[] events, Func<int, string> nameOf)
    {
        List<(string Template, SortedSet<int> Servers)> sentences = [];
        foreach (ReportEvent one in events)
        {
            int same =
                sentences.FindLastIndex(sentence => string.Equals(sentence.Template, one.Template, StringComparison.Ordinal));
            if (same < 0 || sentences.FindLastIndex(sentence => sentence.Servers.Contains(one.Server)) > same)
            {
                same = sentences.Count;
                sentences.Add((one.Template, []));
            }

            sentences[same].Servers.Add(one.Server);
        }

        string[] NamesOf(SortedSet<int> servers) => [.. servers.Where(static server => server >= 0).Select(nameOf)];
        return string.Join(' ', sentences.Select(sentence => ReportText.Sentence(sentence.Template, NamesOf(sentence.Servers))));
    }

    // A flapping link would otherwise fill pages.
    private static List<ReportLine> FoldRepetitions(List<ReportLine> lines, ReportEvent[] events)
    {
        List<ReportLine> folded = [];
        for (int at = 0; at < lines.Count;)
        {
            (int size, int cycles) = Enumerable.Range(1, CycleLinesMax)
                .Select(length => (Size: length, Cycles: CyclesAt(lines, at, length)))
                .FirstOrDefault(static one => one.Cycles >= CyclesMin, (Size: 1, Cycles: 1));
            folded.AddRange(lines.GetRange(at, size));
            if (cycles > 1)
            {
                string text = $"This repeats {cycles - 1} more times";
                folded.Add(Fold(lines[at + size], lines[at + (size * cycles) - 1], events, text));
            }

            at += size * cycles;
        }

        return folded;
    }

    // The longest outage of a run must stay visible.
    private static ReportLine Fold(ReportLine first, ReportLine last, ReportEvent[] events, string text)
    {
        Range range = first.Events.Start..last.Events.End;
        Duration outage = events[range].Max(static one => one.Outage);
        return last with
        {
            At = first.At,
            Events = range,
            Text = $"{text}, until {RunReport.Round(events[range][^1].At)}."
                + (outage > Duration.Zero ? $" Writes stop for up to {RunReport.Round(outage)}." : ""),
        };
    }

    private static int CyclesAt(List<ReportLine> lines, int at, int size)
    {
        int end = at + size;
        while (end < lines.Count && string.Equals(lines[end].Key, lines[end - size].Key, StringComparison.Ordinal))
        {
            end++;
        }

        return (end - at) / size;
    }
}
