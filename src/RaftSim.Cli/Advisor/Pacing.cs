using System.Globalization;
using RaftSim.Cli.Commands.WhatIf;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.Cli.Advisor;

/// <summary><c>--spacing</c>, <c>--one-at-a-time</c> and <c>--remove-dead</c>: make a scenario's steps more cautious.</summary>
internal static class Pacing
{
    private static readonly Duration _removalLead = Duration.Seconds(2);

    /// <summary>
    /// Postpones each outage until the given spacing after the previous action. All later lines and the end move with it, so no
    /// outage gets shorter and no expectation gets more time.
    /// </summary>
    public static AskedQuestion Space(AskedQuestion question, Duration spacing, bool isSplit)
    {
        Moment[] moments = MomentsOf(question);
        List<TimedLine> lines = [];
        Duration now = Duration.Zero;

        // A server that is down or has no vote yet is the result of a previous action.
        bool isInFlux = question.Scenario.Cluster.Servers.Any(static server => server.IsDead || server.Waiting is not null);
        Duration? previous = isInFlux ? WhatIfSubject.Start : null;
        foreach (Moment moment in isSplit ? Split(question, moments) : moments)
        {
            now += moment.Gap;
            now = TimedLine.Bounded(moment.HasOutage && previous is { } last && last + spacing > now ? last + spacing : now);
            previous = moment.HasAction ? now : previous;
            lines.AddRange(moment.Lines.Select(line => line with { At = now }));
        }

        Duration rest = question.Scenario.Duration - (moments.Length == 0 ? Duration.Zero : moments[^1].Lines[0].At);
        string change = isSplit ? $"one server at a time, {spacing} apart" : $"at least {spacing} before each outage";
        return question.Changed(WhatIfOptions.Spacing, change, question.Scenario with { Duration = now + rest }, lines);
    }

    /// <summary>Removes the servers that are down shortly before each outage, if there can be any.</summary>
    public static AskedQuestion RemoveDeadFirst(AskedQuestion question)
    {
        List<TimedLine> lines = [];
        bool mayBeDown = question.Scenario.Cluster.Servers.Any(static server => server.IsDead);
        foreach (Moment moment in MomentsOf(question))
        {
            if (moment.HasOutage && mayBeDown)
            {
                Duration lead = moment.Gap / 2 < _removalLead ? moment.Gap / 2 : _removalLead;
                lines.Add(new(moment.Lines[0].At - lead, "remove-dead"));
            }

            mayBeDown |= Array.Exists(moment.Lines, static line => line.Verb is "stop" or "kill" or "crash");
            lines.AddRange(moment.Lines);
        }

        return question.Changed(WhatIfOptions.RemoveDead, "dead servers are removed first", question.Scenario, lines);
    }

    private static Moment[] MomentsOf(AskedQuestion question)
    {
        TimedLine[][] groups = [.. question.Lines.GroupBy(static line => line.At).Select(static lines => lines.ToArray())];
        return [.. groups.Select((lines, i) => new Moment(lines[0].At - (i == 0 ? default : groups[i - 1][0].At), lines))];
    }

    // Splits simultaneous planned outages. If the next action restarts the servers, each one restarts before the next stops.
    private static IEnumerable<Moment> Split(AskedQuestion question, Moment[] moments)
    {
        foreach ((int place, Moment moment) in moments.Index())
        {
            TimedLine[] outages = [.. moment.Lines.Where(static line => line.IsOutage).SelectMany(line => Split(question, line))];
            if (outages.Length < 2 || !Array.TrueForAll(outages, line => IsPlanned(question, line)))
            {
                yield return moment;
                continue;
            }

            TimedLine[] next = moments.Skip(place + 1).FirstOrDefault(static later => later.HasAction)?.Lines ?? [];
            yield return moment with { Lines = [.. moment.Lines.Where(static line => line.IsAction && !line.IsOutage)] };
            foreach (TimedLine outage in outages[..^1])
            {
                yield return new(Duration.Zero, [outage]);
                string who = IsServer(question, outage.Words[1]) ? outage.Words[1] : "all";
                if (Array.Find(next, line => Restarts(line, who)) is { } restart)
                {
                    yield return new(restart.At - outage.At, [restart with { Text = $"restart {who}" }]);
                }
            }

            yield return new(Duration.Zero, [outages[^1], .. moment.Lines.Where(static line => !line.IsAction)]);
        }
    }

    private static IEnumerable<TimedLine> Split(AskedQuestion question, TimedLine line)
    {
        IEnumerable<string>? servers = line.Words switch
        {
            ["stop", "all"] when question.Scenario.Cluster.Added == 0 =>
                Enumerable.Range(0, question.Founders).Select(question.Scenario.Cluster.NameOf),
            ["stop", "any", string count, .. ([] or ["voters"]) and var kind] => Enumerable.Repeat(
                string.Join(' ', ["any", "1", .. kind]), int.Parse(count, CultureInfo.InvariantCulture)),
            ["stop" or "kill", .. var names] when !names.Contains("any", StringComparer.Ordinal) => names,
            _ => null,
        };
        return servers?.Select(who => line with { Text = $"{line.Verb} {who}" }) ?? [line];
    }

    // An operator decides when a server stops or a named one is killed, but not when a crash or the loss of a zone happens.
    private static bool IsPlanned(AskedQuestion question, TimedLine line) => line.Words switch
    {
        ["stop", "any", "1", ..] or ["stop", ScenarioWho.Leader or "follower"] => true,
        ["stop" or "kill", string who] => IsServer(question, who),
        _ => false,
    };

    private static bool Restarts(TimedLine line, string who) => line.Verb is "restart"
        && line.Words.Skip(1).Any(word => word is "all" || string.Equals(word, who, StringComparison.OrdinalIgnoreCase));

    private static bool IsServer(AskedQuestion question, string word) => Enumerable.Range(0, question.Scenario.ServerCount)
        .Select(question.Scenario.Cluster.NameOf).Contains(word, StringComparer.OrdinalIgnoreCase);

    // The lines with the same timestamp, and the gap since the previous group.
    private sealed record Moment(Duration Gap, TimedLine[] Lines)
    {
        public bool HasAction => Array.Exists(Lines, static line => line.IsAction);

        public bool HasOutage => Array.Exists(Lines, static line => line.IsOutage);
    }
}
