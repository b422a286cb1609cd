using RaftSim.Autopilot;

namespace RaftSim.Simulation.Checkers;

/// <summary>
/// Checks what a state of autopilot reports about read replicas, zones and upgrades, by the servers that it lists.
/// <see cref="HealthTruth"/> checks those, and that callers get such a state. Source: docs/AUTOPILOT.md, "The whole policy".
/// </summary>
internal sealed class PolicyReport : IChecker
{
    // The members that were judged last.
    private Electorate? _judged;

    /// <inheritdoc/>
    public string Name => "policy-report";

    /// <inheritdoc/>
    public bool? HasJudged => _judged is not null;

    /// <summary>Returns all lists of servers that a state has besides its voters, each with what it is about.</summary>
    public static IEnumerable<(string Zone, string Role, IReadOnlyList<ServerId> Servers)> ListsOf(AutopilotState state)
    {
        yield return ("", "read replicas", state.ReadReplicas);
        foreach (RedundancyZone zone in state.RedundancyZones)
        {
            yield return (zone.Name, "servers", zone.Servers);
            yield return (zone.Name, "voters", zone.Voters);
        }

        UpgradeInfo upgrade = state.Upgrade ?? new();
        foreach (UpgradeZone zone in upgrade.Zones.Prepend(new("", upgrade.Target, upgrade.Other)))
        {
            yield return (zone.Name, "newest voters", zone.Target.Voters);
            yield return (zone.Name, "newest non-voters", zone.Target.NonVoters);
            yield return (zone.Name, "newest read replicas", zone.Target.ReadReplicas);
            yield return (zone.Name, "other voters", zone.Other.Voters);
            yield return (zone.Name, "other non-voters", zone.Other.NonVoters);
            yield return (zone.Name, "other read replicas", zone.Other.ReadReplicas);
        }
    }

    /// <summary>Judges a leader's new state, whose members are in the order of voters.</summary>
    public void Judge(int server, AutopilotState state, Electorate view)
    {
        if (!ReferenceEquals(view, _judged) && (WhyNotZones(state, view) ?? WhyNotUpgrade(state, view)) is { } why)
        {
            throw new ViolationException(Name, $"an autopilot state of server {server} {why}");
        }

        _judged = view;
    }

    private static string? WhyNotZones(AutopilotState state, Electorate view)
    {
        (string, int)[] zones =
            [.. view.Zones.Select(static zone => (zone.Key, Math.Max(0, zone.Count(static one => one.IsHealthy) - 1)))];
        if (!state.RedundancyZones.Select(static zone => (zone.Name, zone.FailureTolerance)).SequenceEqual(zones)
            || state.OptimisticFailureTolerance != state.FailureTolerance + zones.Sum(static zone => zone.Item2))
        {
            return $"has other zones or failure tolerances than {string.Join(", ", zones)}";
        }

        foreach ((string zone, string role, IReadOnlyList<ServerId> servers) in ListsOf(state))
        {
            IEnumerable<Elector> pool = zone.Length == 0 ? view.Members : Electorate.In(view.Eligible, zone);
            if (!servers.SequenceEqual(pool.Where(one => HasRole(one, role)).Select(static one => one.Id)))
            {
                return $"lists [{string.Join(", ", servers)}] as the {role} of {(zone.Length > 0 ? zone : "the cluster")}";
            }
        }

        int substitutes = state.Servers.Count(static one => one.Server.NodeType == NodeType.ZoneExtraVoter);
        if (!view.AreVotesMoving && substitutes != Math.Min(view.Substitutes, view.ZonesWithoutVoter))
        {
            return $"shows {substitutes} servers as substitutes";
        }

        return state.Servers.FirstOrDefault(one => !HasType(view, view.Find(one.Server.Id)!, one.Server.NodeType)) is { } wrong
            ? $"shows {wrong.Server.Id} as {wrong.Server.NodeType}"
            : null;
    }

    private static bool HasRole(Elector one, string role) => role.Split(' ', 2) switch
    {
        ["newest", var rest] => !one.IsBehind && HasRole(one, rest),
        ["other", var rest] => one.IsBehind && HasRole(one, rest),
        ["voters"] => one.Votes && !one.IsReplica,
        ["non-voters"] => !one.Votes && !one.IsReplica,
        ["servers"] => true,
        _ => one.IsReplica,
    };

    private static bool HasType(Electorate view, Elector one, NodeType type) => one switch
    {
        { IsReplica: true } => type == NodeType.ReadReplica,
        { Zone.Length: 0 } => type == NodeType.Voter,
        { Votes: true } => type == NodeType.ZoneVoter || (type == NodeType.ZoneExtraVoter && one.IsHealthy),
        _ => type == (Array.Exists(view.ZoneOf(one), static other => other.Votes) ? NodeType.ZoneStandby : NodeType.ZoneVoter),
    };

    private static string? WhyNotUpgrade(AutopilotState state, Electorate view)
    {
        if (state.Upgrade is not { } said || Rulebook.CompareVersions(said.TargetVersion, view.Newest) != 0
            || !said.Zones.Select(static zone => zone.Name)
                .SequenceEqual(view.Zones.Select(static zone => zone.Key), StringComparer.Ordinal))
        {
            return $"does not show {view.Newest} as the newest version, with all zones";
        }

        bool isRight = said.Status switch
        {
            _ when view.Config.DisableUpgradeMigration => said.Status == UpgradeStatus.Disabled,
            _ when !Array.Exists(view.Members, view.IsOlder) => said.Status == UpgradeStatus.Idle,
            UpgradeStatus.AwaitNewVoters => !view.AreEnough && !MustFillUp(view),
            UpgradeStatus.Promoting =>
                Array.Exists(view.Members, one => one.IsCandidate && VotersReplaced.WhyNotPromoted(view, one) is null)
                && (view.MayTakeOver || view.LiveVoters < view.Census.Most),
            _ when !view.MayTakeOver || DueChange.MissingVote(view) is not null => false,
            UpgradeStatus.Demoting => view.OlderVoters > 0 && !view.IsLeaderNext,
            UpgradeStatus.LeaderTransfer => view.IsLeaderNext,
            UpgradeStatus.AwaitNewServers => view.OlderVoters == 0 && !HaveAllSuccessors(view),
            UpgradeStatus.AwaitServerRemoval => view.OlderVoters == 0 && HaveAllSuccessors(view),
            _ => false,
        };
        return isRight ? null : $"says that the upgrade to {view.Newest} is at {said.Status}";
    }

    // Whether a server is due a vote whatever its version, because voters are missing and the newer servers are too few.
    private static bool MustFillUp(Electorate view) =>
        view.Zones.Length == 0 && Math.Max(view.LiveVoters, view.ReadyNewer) < Rulebook.VotersNeeded(view.Census.Least)
        && Array.Exists(view.Members, static one => one.IsCandidate);

    // Whether each older server has a ready successor in its zone, and each older read replica a healthy one.
    private static bool HaveAllSuccessors(Electorate view) => view.Members
        .GroupBy(static one => one.IsReplica ? null : one.Zone, StringComparer.Ordinal)
        .All(static peers => peers.Count(static one => one.IsBehind)
            <= peers.Count(static one => !one.IsBehind && (one.IsReplica ? one.IsHealthy : one.IsReady)));
}
