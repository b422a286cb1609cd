using System.CommandLine;
using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.Cli.Commands.WhatIf;

/// <summary>
/// The obvious remedies for a question. None of them leaves out a failure, shortens one, or relaxes an expectation.
/// </summary>
/// <param name="question">The question that went wrong.</param>
internal sealed class Remedies(AskedQuestion question)
{
    // Longer runs would keep the user waiting for advice that no operator follows.
    private static readonly Duration _spacingMax = Duration.Seconds(1800);

    private readonly ScenarioCluster _cluster = question.Scenario.Cluster;
    private readonly AutopilotConfig _config = question.Scenario.Cluster.Config;

    /// <summary>The kinds of remedies that could matter here. Each has its variants, the mildest first.</summary>
    public IEnumerable<RemedyKind> Kinds => ((RemedyKind[])[.. OfProcedure(), .. OfCluster(), .. OfAutopilot(), .. OfTiming()])
        .Where(static kind => kind.Variants.Length > 0);

    private bool HasSlowness => Has("delay", "slow-link", "limit-link", "slow-disk", "stall-disk", "stall-bulk", "pause");

    private IEnumerable<RemedyKind> OfProcedure()
    {
        Duration usual = Duration.Seconds(question.Product == Product.RaftSim ? 30 : 60);
        Duration needed = ((Duration[])[RollingPlan.TimeToRemove(_cluster), RollingPlan.TimeToPromote(_cluster)]).Max();
        Duration[] times = [usual, usual * 2, usual * 4];
        times = needed > times[^1] && needed <= _spacingMax ? [.. times, needed] : times;
        yield return Kind("more time between the steps", times, static time => new(
            $"wait at least {time} before each step that takes servers out",
            arguments => arguments.With(WhatIfOptions.Spacing, time.ToString())));
        yield return Kind("one server at a time", times, static time => new(
            $"take the servers out one at a time, and wait {time} before each",
            arguments => arguments.With(WhatIfOptions.OneAtATime).With(WhatIfOptions.Spacing, time.ToString())));

        // Without force-leave, Nomad's leader can admit and promote a dead server again while gossip lists it as alive.
        string commands = question.Product == Product.RaftSim
            ? "'raftsim operator raft remove-peer'"
            : "'nomad server force-leave' and then 'nomad operator raft remove-peer'";
        yield return new("removing dead servers first", [new(
            $"remove dead servers before the next one goes down, with {commands}",
            static arguments => arguments.With(WhatIfOptions.RemoveDead))]);
    }

    private IEnumerable<RemedyKind> OfCluster()
    {
        int before = int.Parse(question.Arguments.ValueOf(WhatIfOptions.MoreServers) ?? "0", CultureInfo.InvariantCulture);
        bool isDescribed = question.Arguments.Question is not null || question.Arguments.ValueOf(WhatIfOptions.From) is not null;
        string where = question.Zones.Length is > 0 and < Enlargement.ZonesMin ? $", in {Enlargement.ZonesMin} zones" : "";
        yield return Kind("more servers", IsAboutAllServers() ? [] : (int[])[2, 4], more => new(
            $"run {more} more servers, {question.Founders + more} in all{where}",
            arguments => isDescribed || before > 0 || where.Length > 0
                ? arguments.With(WhatIfOptions.MoreServers, $"{before + more}")
                : arguments.With(WhatIfOptions.Servers, $"{question.Founders + more}")));
        if (_cluster.Zones == 2)
        {
            yield return new("a third zone", [new(
                "spread the servers over 3 zones", static arguments => arguments.With(WhatIfOptions.Zones, "3"))]);
        }
    }

    private IEnumerable<RemedyKind> OfAutopilot()
    {
        Duration[] contacts = [Duration.Milliseconds(500), Duration.Seconds(1), Duration.Seconds(2), Duration.Seconds(5)];
        Duration stable = _config.ServerStabilizationTime;
        Duration[] shorter = [Duration.Seconds(10), Duration.Seconds(5), Duration.Seconds(1)];
        Duration[] longer = [Duration.Seconds(10), Duration.Seconds(30)];
        yield return Setting(nameof(_config.CleanupDeadServers), [Flag(!_config.CleanupDeadServers)]);
        yield return Setting(nameof(_config.MinQuorum), ((ulong[])[3, (ulong)question.Founders, 0]).Distinct()
            .Where(quorum => quorum != _config.MinQuorum && quorum <= (ulong)question.Founders));
        yield return Setting(
            nameof(_config.LastContactThreshold), contacts.Where(time => HasSlowness && time > _config.LastContactThreshold));
        yield return Setting(nameof(_config.MaxTrailingLogs),
            ((ulong[])[1_000, 10_000]).Where(logs => HasSlowness && logs > _config.MaxTrailingLogs));
        yield return Setting(nameof(_config.ServerStabilizationTime),
            [.. shorter.Where(time => time < stable), .. longer.Where(time => time > stable)]);
        if (question.Product == Product.Nomad)
        {
            yield break;
        }

        if (question.Zones.Length > 0)
        {
            yield return Setting(nameof(_config.EnableRedundancyZones), [Flag(!_config.EnableRedundancyZones)]);
        }

        int versions = Enumerable.Range(0, question.Scenario.ServerCount).Select(_cluster.At)
            .DistinctBy(static server => (server.Version, server.UpgradeVersion)).Count();
        if (versions > 1 || Has("upgrade"))
        {
            yield return Setting(nameof(_config.DisableUpgradeMigration), [Flag(!_config.DisableUpgradeMigration)]);
        }
    }

    private IEnumerable<RemedyKind> OfTiming()
    {
        ScenarioTiming timing = _cluster.Timing;
        if (question.Product == Product.RaftSim)
        {
            Duration election = timing.ElectionTimeout ?? Duration.Seconds(1);
            Duration[] times = [Duration.Seconds(1), Duration.Seconds(2), Duration.Seconds(5)];
            yield return Timing(
                nameof(timing.ElectionTimeout), times.Where(time => time < election || (HasSlowness && time > election)));
            yield break;
        }

        int multiplier = timing.RaftMultiplier ?? 1;
        yield return Timing(
            "raft_multiplier", ((int[])[1, 2, 5]).Where(factor => factor < multiplier || (HasSlowness && factor > multiplier)));
        if (Has("stop", "upgrade"))
        {
            yield return Timing("leave_on_terminate", [Flag(timing.LeaveOnTerminate != true)]);
        }
    }

    // Further servers would be spared by a question that replaces all servers, or takes them all out at once, by their names.
    private bool IsAboutAllServers()
    {
        IEnumerable<IEnumerable<TimedLine>> outages = question.Lines.Where(static line => line.IsOutage)
            .GroupBy(line => _cluster.Added > 0 ? Duration.Zero : line.At);
        return question.Founders > 1 && outages.Any(lines => !Enumerable.Range(0, question.Founders).Select(_cluster.NameOf)
            .Except(lines.SelectMany(static line => line.Words), StringComparer.OrdinalIgnoreCase).Any());
    }

    private bool Has(params string[] verbs) => question.Lines.Any(line => verbs.Contains(line.Verb, StringComparer.Ordinal));

    private static string Flag(bool value) => value ? "true" : "false";

    private static RemedyKind Setting<T>(string name, IEnumerable<T> values)
    {
        Option option = AutopilotConfigCommands.Options
            .Single(setting => string.Equals(setting.Name, name, StringComparison.Ordinal)).Option;
        return Kind(name, values, value => new($"set {name} to {value}", arguments => arguments.With(option, $"{value}")));
    }

    private static RemedyKind Timing<T>(string name, IEnumerable<T> values) => Kind(name, values, value => new(
        $"set {name} to {value} on every server", arguments => arguments.WithTiming(name, $"{value}")));

    private static RemedyKind Kind<T>(string name, IEnumerable<T> values, Func<T, Remedy> remedy) =>
        new(name, [.. values.Select(remedy)]);
}
