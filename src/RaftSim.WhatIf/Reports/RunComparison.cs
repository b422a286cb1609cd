using System.Globalization;

namespace RaftSim.WhatIf.Reports;

/// <summary>Compares runs, regardless of which servers the seed has chosen in them.</summary>
internal static class RunComparison
{
    private static readonly Duration _timeTolerance = Duration.Seconds(3);
    private static readonly Duration _outageTolerance = Duration.Seconds(1);

    /// <summary>
    /// Returns a key for the outcome of a run. Runs have equal keys if they have the same per-server event sequences and the same
    /// final state.
    /// </summary>
    public static string OutcomeKey(RunReport run)
    {
        IEnumerable<string> histories = Labelled(run).Where(static one => IsSignificant(one.Event.Kind))
            .GroupBy(static one => SubjectOf(one.Event))
            .Select(static history => History([.. history]))
            .Order(StringComparer.Ordinal);
        ReportLine end = run.Lines[^1];
        return string.Create(CultureInfo.InvariantCulture,
            $"{string.Join(';', histories)} {run.Survives} {end.Health} {end.FailureTolerance} {run.Voters.Count} "
                + $"{run.NonVoters.Count} {string.Join(',', run.FinalFaults.Select(static one => one.Fault).Order())}");
    }

    /// <summary>Returns whether two runs show the same events in the same order, at about the same times.</summary>
    public static bool AreSimilar(RunReport one, RunReport other)
    {
        (ReportEvent Event, string Label)[] first = VisibleEvents(one);
        (ReportEvent Event, string Label)[] second = VisibleEvents(other);
        return first.Length == second.Length && AreClose(one.Standstill, other.Standstill, _outageTolerance)
            && first.Zip(second).All(static pair => Match(pair.First, pair.Second));

        static bool Match((ReportEvent Event, string Label) a, (ReportEvent Event, string Label) b) =>
            string.Equals(a.Label, b.Label, StringComparison.Ordinal) && AreClose(a.Event.At, b.Event.At, _timeTolerance);

        static (ReportEvent, string)[] VisibleEvents(RunReport run) =>
            [.. Labelled(run).Where(static one => one.Event.Template.Length > 0)];

        static bool AreClose(Duration one, Duration other, Duration tolerance) =>
            one - other <= tolerance && other - one <= tolerance;
    }

    /// <summary>Returns a name for each event of a run. Its counterpart in another run has the same name.</summary>
    public static string[] NamesOf(RunReport run)
    {
        SortedDictionary<string, int> counts = new(StringComparer.Ordinal);
        List<string> names = [];
        foreach ((_, string label) in Labelled(run))
        {
            counts[label] = counts.GetValueOrDefault(label) + 1;
            names.Add(string.Create(CultureInfo.InvariantCulture, $"{label} {counts[label]}"));
        }

        return [.. names];
    }

    // Whether a health check shows a server as unhealthy just before its removal depends on timing, so that event is ignored.
    private static string History((ReportEvent Event, string Label)[] events)
    {
        return string.Join(',', events.Where((_, at) => !IsUnhealthyBeforeRemoval(at)).Select(static one => one.Label));

        bool IsUnhealthyBeforeRemoval(int at) => events[at].Event.Kind == ReportEventKind.Unhealthy
            && at + 1 < events.Length && events[at + 1].Event.Kind == ReportEventKind.Removed;
    }

    // The other kinds accompany these, or appear only above a duration threshold.
    private static bool IsSignificant(ReportEventKind kind) => kind is ReportEventKind.NewLeader or ReportEventKind.Unhealthy
        or ReportEventKind.HealthyAgain or ReportEventKind.Removed or ReportEventKind.Admitted or ReportEventKind.Promoted
        or ReportEventKind.Demoted or ReportEventKind.Refused or ReportEventKind.DataLost or ReportEventKind.UnmetExpectation
        or ReportEventKind.Violation;

    // Which server wins an election is random, so a new leader counts as a cluster-wide event.
    private static int SubjectOf(ReportEvent item) => item.Kind == ReportEventKind.NewLeader ? -1 : item.Server;

    // Labels each event with its key and with the number of the last action on its server, or else of the last action of all.
    private static IEnumerable<(ReportEvent Event, string Label)> Labelled(RunReport run)
    {
        SortedDictionary<int, int> lastActions = [];
        int actions = 0;
        Duration? last = null;
        foreach (ReportEvent item in run.Events)
        {
            if (item.Kind == ReportEventKind.Action)
            {
                if (item.At != last)
                {
                    actions++;
                }

                last = item.At;
                lastActions[item.Server] = actions;
                lastActions[-1] = actions;
            }

            int cause = lastActions.GetValueOrDefault(SubjectOf(item), actions);
            yield return (item, string.Create(CultureInfo.InvariantCulture, $"{cause} {item.Key}"));
        }
    }
}
