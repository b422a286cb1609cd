using System.Globalization;
using RaftSim.Autopilot;
using RaftSim.Simulation.Scenarios;

namespace RaftSim.WhatIf.Advisor;

/// <summary>
/// The obvious remedies for a scenario. None of them omits a failure, shortens one, or relaxes an expectation.
/// </summary>
/// <param name="whatIf">The scenario that failed.</param>
internal sealed class Remedies(WhatIfScenario whatIf)
{
    /// <summary>The placeholder in a cost description for the time that a remedy adds.</summary>
    public const string TimePlaceholder = "{time}";

    // Longer runs would keep the user waiting for advice that no operator follows.
    private static readonly Duration _spacingMax = Duration.Seconds(1800);

    private readonly ScenarioCluster _cluster = whatIf.Scenario.Cluster;
    private readonly AutopilotConfig _config = whatIf.Scenario.Cluster.Config;

    /// <summary>The kinds of remedies that could matter here. Each has its variants, the mildest first.</summary>
    public IEnumerable<RemedyKind> Kinds =>
        ProcedureKinds().Concat(ClusterKinds()).Concat(AutopilotKinds()).Concat(TimingKinds())
            .Where(static kind => kind.Variants.Length > 0).ToArray();

    // The servers that could vote. The community edition of Nomad has no read replicas.
    private int EligibleVoters => Enumerable.Range(0, whatIf.InitialSize)
        .Count(server => whatIf.Product == Product.Nomad || !_cluster.At(server).IsReplica);

    private bool HasSlowFault => AnyStepHas(VerbTraits.Slowdown);

    private string WaitCondition => AnyStepHas(VerbTraits.StartsServers)
        ? new WaitConditions(_cluster).Started("each server that has started")
            + ", and autopilot has removed any that are permanently down"
        : new WaitConditions(_cluster).Removed("the servers that are down");

    private IEnumerable<RemedyKind> ProcedureKinds()
    {
        Duration baseWait = Duration.Seconds(whatIf.Product == Product.RaftSim ? 30 : 60);
        Duration needed = new[] { RollingPlan.TimeToRemove(_cluster), RollingPlan.TimeToPromote(_cluster) }.Max();
        Duration[] times = [baseWait, baseWait * 2, baseWait * 4];
        if (needed > times[^1] && needed <= _spacingMax)
        {
            times = [.. times, needed];
        }

        yield return Kind("more time between the steps", times, time => WaitRemedy(
            "before each step that takes servers out", time,
            arguments => arguments.With(OptionNames.Spacing, time.ToString())));
        yield return Kind("one server at a time", times, time => WaitRemedy(
            "take the servers out one at a time; before each", time,
            arguments => arguments.With(OptionNames.OneAtATime).With(OptionNames.Spacing, time.ToString())));

        // Without force-leave, Nomad's leader can admit and promote a dead server again while gossip lists it as alive.
        string commands = whatIf.Product == Product.RaftSim
            ? "'raftsim operator raft remove-peer'"
            : "'nomad server force-leave' and then 'nomad operator raft remove-peer'";
        yield return new("removing dead servers first", [new(
            $"remove dead servers before the next one goes down, with {commands}",
            "an operator must act in time, and a removed server must join again",
            static arguments => arguments.With(OptionNames.RemoveDead))]);
    }

    private Remedy WaitRemedy(string occasion, Duration estimate, Func<WhatIfArguments, WhatIfArguments> apply) =>
        new($"{occasion}, wait until {WaitCondition} (estimate: {estimate})", TimePlaceholder, apply) { ShortText = occasion };

    private IEnumerable<RemedyKind> ClusterKinds()
    {
        int before = int.Parse(whatIf.Arguments.ValueOf(OptionNames.MoreServers) ?? "0", CultureInfo.InvariantCulture);
        bool hasClusterSource =
            whatIf.Arguments.ScenarioSource is not null || whatIf.Arguments.ValueOf(OptionNames.From) is not null;
        bool addsZones = whatIf.Zones.Length is > 0 and < ScaleOut.ZonesMin;

        // An even number of voters tolerates no more failures than one less.
        int[] counts = EligibleVoters % 2 == 0 ? [1, 3] : [2, 4];
        if (!TargetsAllServers())
        {
            yield return Kind("more servers", counts, AddServers);
        }

        if (_cluster.Zones == 2)
        {
            yield return new("a third zone", [new(
                "spread the servers over 3 zones", "a third site",
                static arguments => arguments.With(OptionNames.Zones, "3"))]);
        }

        Remedy AddServers(int more)
        {
            int total = whatIf.InitialSize + more;
            string plural = more == 1 ? "" : "s";
            int moreZones = addsZones ? Math.Min(ScaleOut.ZonesMin - whatIf.Zones.Length, more) : 0;
            string zones = addsZones ? $", in {whatIf.Zones.Length + moreZones} zones" : "";
            string sites = (moreZones, whatIf.Zones.Length) switch
            {
                (0, _) => "",
                (1, 1) => ", and a second site",
                (1, _) => ", and a third site",
                _ => $", and {moreZones} more sites",
            };
            return new(
                $"run {more} more server{plural}, {total} in all{zones}",
                $"{more} more machine{plural}, to which every write is sent{sites}",
                arguments => hasClusterSource || before > 0 || addsZones
                    ? arguments.With(OptionNames.MoreServers, $"{before + more}")
                    : arguments.With(OptionNames.Servers, $"{total}"));
        }
    }

    private IEnumerable<RemedyKind> AutopilotKinds()
    {
        Duration[] contactThresholds =
            [Duration.Milliseconds(500), Duration.Seconds(1), Duration.Seconds(2), Duration.Seconds(5)];
        Duration stabilizationTime = _config.ServerStabilizationTime;
        Duration[] shorter = [Duration.Seconds(10), Duration.Seconds(5), Duration.Seconds(1)];
        Duration[] longer = [Duration.Seconds(10), Duration.Seconds(30)];
        int oddVoters = EligibleVoters % 2 == 0 ? EligibleVoters - 1 : EligibleVoters;
        ulong[] quorums = [3, (ulong)Math.Max(oddVoters, 0), 0];
        ulong[] trailingLogs = [1_000, 10_000];
        yield return Setting(nameof(_config.CleanupDeadServers), [Flag(!_config.CleanupDeadServers)]);
        yield return Setting(nameof(_config.MinQuorum),
            quorums.Distinct().Where(quorum => quorum != _config.MinQuorum && quorum <= (ulong)whatIf.InitialSize));
        yield return Setting(nameof(_config.LastContactThreshold),
            contactThresholds.Where(time => HasSlowFault && time > _config.LastContactThreshold));
        yield return Setting(nameof(_config.MaxTrailingLogs),
            trailingLogs.Where(logs => HasSlowFault && logs > _config.MaxTrailingLogs));
        yield return Setting(nameof(_config.ServerStabilizationTime),
            [.. shorter.Where(time => time < stabilizationTime), .. longer.Where(time => time > stabilizationTime)]);
        if (whatIf.Product == Product.Nomad)
        {
            yield break;
        }

        if (whatIf.Zones.Length > 0)
        {
            yield return Setting(nameof(_config.EnableRedundancyZones), [Flag(!_config.EnableRedundancyZones)]);
        }

        int versions = Enumerable.Range(0, whatIf.Scenario.ServerCount).Select(_cluster.At)
            .DistinctBy(static server => (server.Version, server.UpgradeVersion)).Count();
        if (versions > 1 || AnyStepHas(VerbTraits.ChangesVersion))
        {
            yield return Setting(nameof(_config.DisableUpgradeMigration), [Flag(!_config.DisableUpgradeMigration)]);
        }
    }

    private IEnumerable<RemedyKind> TimingKinds()
    {
        ScenarioTiming timing = _cluster.Timing;
        if (whatIf.Product == Product.RaftSim)
        {
            Duration election = timing.ElectionTimeout ?? Duration.Seconds(1);
            Duration[] times = [Duration.Seconds(1), Duration.Seconds(2), Duration.Seconds(5)];
            yield return Timing(
                nameof(timing.ElectionTimeout), times.Where(time => time < election || (HasSlowFault && time > election)));
            yield break;
        }

        int multiplier = timing.RaftMultiplier ?? 1;
        int[] factors = [1, 2, 5];
        yield return Timing(
            "raft_multiplier", factors.Where(factor => factor < multiplier || (HasSlowFault && factor > multiplier)));
        if (AnyStepHas(VerbTraits.GracefulStop))
        {
            yield return Timing("leave_on_terminate", [Flag(timing.LeaveOnTerminate != true)]);
        }
    }

    // A scenario that replaces all servers by name, or stops them all simultaneously by name, would not affect added servers.
    private bool TargetsAllServers()
    {
        if (whatIf.InitialSize <= 1)
        {
            return false;
        }

        IEnumerable<TimedLine> outages = whatIf.Lines.Where(static line => line.IsOutage);
        IEnumerable<string> names = Enumerable.Range(0, whatIf.InitialSize).Select(_cluster.NameOf);
        return _cluster.Added > 0 ? NamesAll(outages) : outages.GroupBy(static line => line.At).Any(NamesAll);

        bool NamesAll(IEnumerable<TimedLine> lines) =>
            !names.Except(lines.SelectMany(static line => line.Tokens), StringComparer.OrdinalIgnoreCase).Any();
    }

    private bool AnyStepHas(VerbTraits trait) => whatIf.Lines.Any(line => line.Has(trait));

    private static string Flag(bool value) => value ? "true" : "false";

    private RemedyKind Setting<T>(string name, IEnumerable<T> values) => Kind(name, values, value => new(
        $"set {name} to {value}", CostOf(name, value), arguments => arguments.With(OptionNames.OfSetting(name), $"{value}")));

    private RemedyKind Timing<T>(string name, IEnumerable<T> values) => Kind(name, values, value => new(
        $"set {name} to {value} on every server", $"every server must restart, and {CostOf(name, value)}",
        arguments => arguments.WithTiming(name, $"{value}")));

    private string CostOf(string setting, object? value) => (setting, value) switch
    {
        (nameof(_config.CleanupDeadServers), "true") => "a server that is away for long loses its vote",
        (nameof(_config.CleanupDeadServers), _) => "dead servers count as voters until an operator removes them",
        (nameof(_config.MinQuorum), ulong quorum) when quorum > _config.MinQuorum => "a dead voter may stay until it is replaced",
        (nameof(_config.MinQuorum), _) => "autopilot may shrink the cluster further",
        (nameof(_config.ServerStabilizationTime), Duration time) =>
            time < _config.ServerStabilizationTime ? "an unstable server may get a vote" : "new servers vote later",
        (nameof(_config.EnableRedundancyZones), "true") => "only one server of each zone votes",
        (nameof(_config.EnableRedundancyZones), _) => "one zone may hold most votes",
        (nameof(_config.DisableUpgradeMigration), "true") => "old and new versions vote together",
        (nameof(_config.DisableUpgradeMigration), _) => "servers of a new version vote only when there are enough of them",
        (nameof(_config.LastContactThreshold) or nameof(_config.MaxTrailingLogs), _) => "a slow server counts as healthy",
        ("leave_on_terminate", "true") => "from then on each restart takes a server's vote for a while",
        ("leave_on_terminate", _) => "a stopped server counts as a voter for about a minute",
        (_, int multiplier) when multiplier < _cluster.Timing.RaftMultiplier => "a shorter delay then causes an election",
        (_, Duration timeout) when timeout < _cluster.Timing.ElectionTimeout => "a shorter delay then causes an election",
        _ => "writes then stop for longer when the leader fails",
    };

    private static RemedyKind Kind<T>(string name, IEnumerable<T> values, Func<T, Remedy> remedy) =>
        new(name, [.. values.Select(remedy)]);
}
