using System.Globalization;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.WhatIf.Advisor;

/// <summary><c>--spacing</c>, <c>--one-at-a-time</c> and <c>--remove-dead</c>: make a scenario's steps more cautious.</summary>
internal static class Pacing
{
    private static readonly Duration _removalLeadTime = Duration.Seconds(2);

    /// <summary>
    /// Postpones each outage until the given spacing after the previous action. All later lines and the end move with it, so no
    /// outage gets shorter and no expectation gets more time.
    /// </summary>
    public static WhatIfScenario ApplySpacing(WhatIfScenario whatIf, Duration spacing, bool isOneAtATime)
    {
        StepGroup[] stepGroups = GroupsOf(whatIf);
        List<TimedLine> lines = [];
        Duration now = Duration.Zero;

        // A server that is down or is still a non-voter is the result of a previous action.
        bool isUnstable =
            whatIf.Scenario.Cluster.Servers.Any(static server => server.IsDead || server.NonVoterHealthyFor is not null);
        Duration? previous = isUnstable ? WhatIfScenario.FirstEventTime : null;
        foreach (StepGroup group in isOneAtATime ? Split(whatIf, stepGroups) : stepGroups)
        {
            now += group.Gap;
            if (group.HasOutage && previous is { } last && last + spacing > now)
            {
                now = last + spacing;
            }

            now = TimedLine.Clamp(now);
            if (group.HasAction)
            {
                previous = now;
            }

            lines.AddRange(group.Lines.Select(line => line with { At = now }));
        }

        Duration rest = whatIf.Scenario.Duration - (stepGroups.Length == 0 ? Duration.Zero : stepGroups[^1].Lines[0].At);
        string change = isOneAtATime ? $"one server at a time, {spacing} apart" : $"at least {spacing} before each outage";
        return whatIf.Modify(OptionNames.Spacing, change, whatIf.Scenario with { Duration = now + rest }, lines);
    }

    /// <summary>Removes the servers that are down shortly before each outage, if there can be any.</summary>
    public static WhatIfScenario RemoveDeadFirst(WhatIfScenario whatIf)
    {
        List<TimedLine> lines = [];
        bool mayBeDown = whatIf.Scenario.Cluster.Servers.Any(static server => server.IsDead);
        foreach (StepGroup group in GroupsOf(whatIf))
        {
            if (group.HasOutage && mayBeDown)
            {
                Duration leadTime = group.Gap / 2 < _removalLeadTime ? group.Gap / 2 : _removalLeadTime;
                lines.Add(new(group.Lines[0].At - leadTime, "remove-dead"));
            }

            mayBeDown |= Array.Exists(group.Lines, static line => line.Has(VerbTraits.LeavesDown));
            lines.AddRange(group.Lines);
        }

        return whatIf.Modify(OptionNames.RemoveDead, "dead servers are removed first", whatIf.Scenario, lines);
    }

    private static StepGroup[] GroupsOf(WhatIfScenario whatIf)
    {
        TimedLine[][] groups = [.. whatIf.Lines.GroupBy(static line => line.At).Select(static lines => lines.ToArray())];
        IEnumerable<Duration> previousTimes = groups.Select(static lines => lines[0].At).Prepend(Duration.Zero);
        return [.. groups.Zip(previousTimes, static (lines, previous) => new StepGroup(lines[0].At - previous, lines))];
    }

    // Splits simultaneous planned outages. If the next action restarts the servers, each one restarts before the next stops.
    private static IEnumerable<StepGroup> Split(WhatIfScenario whatIf, StepGroup[] stepGroups)
    {
        foreach ((int index, StepGroup group) in stepGroups.Index())
        {
            TimedLine[] outages = [.. group.Lines.Where(static line => line.IsOutage).SelectMany(line => Split(whatIf, line))];
            if (outages.Length < 2 || !Array.TrueForAll(outages, line => IsPlanned(whatIf, line)))
            {
                yield return group;
                continue;
            }

            TimedLine[] next = stepGroups.Skip(index + 1).FirstOrDefault(static later => later.HasAction)?.Lines ?? [];
            yield return group with { Lines = [.. group.Lines.Where(static line => line.IsAction && !line.IsOutage)] };
            foreach (TimedLine outage in outages[..^1])
            {
                yield return new(Duration.Zero, [outage]);
                string selector = IsServer(whatIf, outage.Tokens[1]) ? outage.Tokens[1] : "all";
                if (Array.Find(next, line => Restarts(line, selector)) is { } restart)
                {
                    yield return new(restart.At - outage.At, [restart with { Text = $"restart {selector}" }]);
                }
            }

            yield return new(Duration.Zero, [outages[^1], .. group.Lines.Where(static line => !line.IsAction)]);
        }
    }

    private static IEnumerable<TimedLine> Split(WhatIfScenario whatIf, TimedLine line)
    {
        IEnumerable<string>? servers = line.Tokens switch
        {
            ["stop", "all"] when whatIf.Scenario.Cluster.Added == 0 =>
                Enumerable.Range(0, whatIf.InitialSize).Select(whatIf.Scenario.Cluster.NameOf),
            ["stop", "any", string count] => Enumerable.Repeat("any 1", int.Parse(count, CultureInfo.InvariantCulture)),
            ["stop", "any", string count, "voters"] =>
                Enumerable.Repeat("any 1 voters", int.Parse(count, CultureInfo.InvariantCulture)),
            ["stop" or "kill", .. var names] when !names.Contains("any", StringComparer.Ordinal) => names,
            _ => null,
        };
        return servers?.Select(selector => line with { Text = $"{line.Verb} {selector}" }) ?? [line];
    }

    // An operator decides when a server stops or a named one is killed, but not when a crash or the loss of a zone happens.
    private static bool IsPlanned(WhatIfScenario whatIf, TimedLine line) => line.Tokens switch
    {
        ["stop", "any", "1", ..] or ["stop", ServerResolver.Leader or "follower"] => true,
        ["stop" or "kill", string selector] => IsServer(whatIf, selector),
        _ => false,
    };

    private static bool Restarts(TimedLine line, string selector) => line.Verb is "restart"
        && line.Tokens.Skip(1).Any(word => word is "all" || string.Equals(word, selector, StringComparison.OrdinalIgnoreCase));

    private static bool IsServer(WhatIfScenario whatIf, string word) => Enumerable.Range(0, whatIf.Scenario.ServerCount)
        .Select(whatIf.Scenario.Cluster.NameOf).Contains(word, StringComparer.OrdinalIgnoreCase);

    // The lines with the same timestamp, and the gap since the previous group.
    private sealed record StepGroup(Duration Gap, TimedLine[] Lines)
    {
        public bool HasAction => Array.Exists(Lines, static line => line.IsAction);

        public bool HasOutage => Array.Exists(Lines, static line => line.IsOutage);
    }
}
