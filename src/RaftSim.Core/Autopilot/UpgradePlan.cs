using System.Globalization;

namespace RaftSim.Autopilot;

/// <summary>
/// Determines the phase of the migration to the newest version, and its promotions and demotions. Rules: docs/AUTOPILOT.md,
/// "Upgrade migration".
/// </summary>
internal sealed class UpgradePlan
{
    private readonly PolicyView _view;
    private readonly PolicyServer[] _targets;
    private readonly PolicyServer[] _others;
    private readonly string _blockedReason = "";
    private readonly bool _hasShortfall;

    public UpgradePlan(PolicyView view)
    {
        _view = view;
        _targets = [.. view.Eligible.Where(static server => server.IsTarget)];
        _others = [.. view.Eligible.Where(static server => !server.IsTarget)];
        bool isIdle = view.Servers.All(static server => server.IsTarget);
        if (view.Config.DisableUpgradeMigration || isIdle)
        {
            Goal = VoterGoal.Of(view.Eligible, view.Config);
            Status = view.Config.DisableUpgradeMigration ? UpgradeStatus.Disabled : UpgradeStatus.Idle;
            return;
        }

        _blockedReason = FindBlockedReason();
        _hasShortfall = UpgradeVoters.HasShortfall(view, _targets.Count(IsReady), couldTakeOver: _blockedReason.Length == 0);
        _blockedReason = _hasShortfall ? "" : _blockedReason;
        IEnumerable<PolicyServer> eligible = _hasShortfall ? view.Eligible : NewSide();
        PolicyServer[] pool = [.. _blockedReason.Length > 0 ? OldSide() : eligible];
        Goal = VoterGoal.Of(pool, view.Config);
        for (int i = 0; i < Goal.Promote.Count; i++)
        {
            Goal.Promote[i] = WithVersionInReason(Goal.Promote[i]);
        }

        Status = StatusOf();
    }

    public UpgradeStatus Status { get; }

    /// <summary>The desired voter set, chosen from the servers that are eligible in this phase.</summary>
    public VoterGoal Goal { get; }

    /// <summary>The older servers to demote now. Empty while the newer servers still need them.</summary>
    public IEnumerable<SuffrageChange> Demotions => Status is UpgradeStatus.Demoting && HasMajorityOfTargets
        ? OldVoters.Select(server => new SuffrageChange(server, new(
            ReasonCode.Upgrade, $"it runs {server.Version}, and the cluster is upgrading to {_view.Target}")))
        : [];

    /// <summary>The deferred promotions of newer servers and demotions of older ones, with the reasons.</summary>
    public IEnumerable<AutopilotRefusal> Refusals => Status switch
    {
        UpgradeStatus.AwaitNewVoters when _hasShortfall => OldVoters.Select(server => new AutopilotRefusal(
            server.Id, EventAction.Demote, ReasonCode.UpgradeWaits, string.Create(
                CultureInfo.InvariantCulture,
                $"did not demote {server.Name}: servers that run {_view.Target} have replaced {_targets.Count(IsReady)} of "
                    + $"{UpgradeVoters.NeededToDemote(_view)} voters"))),
        UpgradeStatus.AwaitNewVoters => _targets
            .Where(server => server.IsCandidate && !Goal.Promote.Exists(change => change.Server.Id == server.Id))
            .Select(server => new AutopilotRefusal(server.Id, EventAction.Promote, ReasonCode.UpgradeWaits,
                $"did not promote {server.Name}: it runs {server.Version}, and {_blockedReason}")),
        UpgradeStatus.Demoting when !HasMajorityOfTargets => OldVoters.Select(server => new AutopilotRefusal(
            server.Id, EventAction.Demote, ReasonCode.NoMajority,
            $"did not demote {server.Name}: the voters that run {_view.Target} have no healthy majority")),
        _ => [],
    };

    /// <summary>The migration as reported to callers.</summary>
    public UpgradeInfo Info => new()
    {
        Status = Status,
        TargetVersion = _view.Target?.Text ?? "",
        Start = UpgradeVoters.InProgress(_view),
        Target = SideOf(_view.Servers.Where(static server => server.IsTarget)),
        Other = SideOf(_view.Servers.Where(static server => !server.IsTarget)),
        Zones =
        [
            .. PolicyView.ByZone(_view.Eligible).Select(static zone => new UpgradeZone(
                zone.Key,
                SideOf(zone.Where(static server => server.IsTarget)),
                SideOf(zone.Where(static server => !server.IsTarget)))),
        ],
    };

    private IEnumerable<PolicyServer> OldVoters => _others.Where(static server => server.Votes && !server.IsLeader);

    private bool HasMajorityOfTargets
    {
        get
        {
            int voters = _targets.Count(static server => server.Votes);
            return _targets.Count(static server => server.Votes && server.IsHealthy) >= AutopilotEngine.Quorum(voters);
        }
    }

    // The voter plan covers only one side of the upgrade, but the zone may have a voter on the other side.
    private SuffrageChange WithVersionInReason(SuffrageChange change) => change.Reason.Code == ReasonCode.ZoneWithoutVoter
        && ZonesServedBy(_view.Eligible.Where(static server => server.Votes)).Contains(change.Server.Zone)
            ? change with { Reason = change.Reason with { Text = $"{change.Reason.Text} that runs {change.Server.Version}" } }
            : change;

    // Returns why the newer servers cannot take over yet; empty if they can.
    private string FindBlockedReason()
    {
        int ready = _targets.Count(IsReady);
        int needed = UpgradeVoters.NeededToPromote(_others);
        if (ready < needed && _targets.Count(static server => server.Votes) < needed)
        {
            return string.Create(
                CultureInfo.InvariantCulture,
                $"only {ready} of the {needed} servers needed to replace the other versions are ready");
        }

        var zones = new SortedSet<string>(_targets.Where(IsReady).Select(static server => server.Zone), StringComparer.Ordinal);
        foreach (PolicyServer old in _others)
        {
            if (old.Votes && old.Zone.Length > 0 && !zones.Contains(old.Zone))
            {
                return $"zone {old.Zone} has no server of that version to replace {old.Name}";
            }
        }

        return "";
    }

    // While there are too few newer servers, those that already vote count as part of the old side. So do those of a zone
    // without a healthy older server, possible substitutes for a lost zone, and those without a zone while voters are missing.
    private IEnumerable<PolicyServer> OldSide()
    {
        SortedSet<string> served = ZonesServedBy(_others);
        SortedSet<string> alive = ZonesServedBy(_view.Eligible);
        bool isZoneLost = PolicyView.ByZone(_view.Eligible).Any(zone => !alive.Contains(zone.Key));
        bool areVotersMissing = UpgradeVoters.AreMissing(_view);
        return _view.Eligible.Where(server => !server.IsTarget || server.Votes
            || (server.Zone.Length > 0 ? isZoneLost || !served.Contains(server.Zone) : areVotersMissing));
    }

    // Includes the older servers of a zone that has no healthy newer server, so that the zone keeps a vote.
    private IEnumerable<PolicyServer> NewSide()
    {
        SortedSet<string> served = ZonesServedBy(_targets);
        return _view.Eligible.Where(server => server.IsTarget || (server.Zone.Length > 0 && !served.Contains(server.Zone)));
    }

    private static SortedSet<string> ZonesServedBy(IEnumerable<PolicyServer> servers) =>
        new(servers.Where(static server => server.IsHealthy).Select(static server => server.Zone), StringComparer.Ordinal);

    private static bool IsReady(PolicyServer server) => server.Votes ? server.IsHealthy : server.IsCandidate;

    private UpgradeStatus StatusOf()
    {
        if (_blockedReason.Length > 0)
        {
            return UpgradeStatus.AwaitNewVoters;
        }

        if (Goal.Promote.Count > 0)
        {
            return UpgradeStatus.Promoting;
        }

        if (_hasShortfall)
        {
            return UpgradeStatus.AwaitNewVoters;
        }

        // Voters that MinQuorum protects stay, whichever server leads.
        bool isAtMinQuorum = (ulong)Math.Max(0, _view.Servers.Count(static server => server.Votes) - 1) < _view.Config.MinQuorum;
        bool hasZones = _view.Config.EnableRedundancyZones;
        if (_view.Leader is { IsTarget: false, IsReplica: false }
            && OldVoters.All(server => isAtMinQuorum && (!server.IsHealthy || !hasZones)))
        {
            return UpgradeStatus.LeaderTransfer;
        }

        if (Array.Exists(_others, static server => server.Votes))
        {
            return UpgradeStatus.Demoting;
        }

        return HasFewerNewServers() ? UpgradeStatus.AwaitNewServers : UpgradeStatus.AwaitServerRemoval;
    }

    // Counts only servers that are present and ready, because a missing server cannot replace an older one.
    private bool HasFewerNewServers()
    {
        int replicas = _view.Servers.Count(static server => server.IsReplica && server.IsTarget && server.IsHealthy);
        int oldReplicas = _view.Servers.Count(static server => server.IsReplica && !server.IsTarget);
        if (replicas < oldReplicas)
        {
            return true;
        }

        return !_view.Config.EnableRedundancyZones
            ? _targets.Count(IsReady) < _others.Length
            : _others.GroupBy(static server => server.Zone, StringComparer.Ordinal).Any(zone => zone.Count() > _targets.Count(
                server => IsReady(server) && string.Equals(server.Zone, zone.Key, StringComparison.Ordinal)));
    }

    private static UpgradeSide SideOf(IEnumerable<PolicyServer> servers)
    {
        var voters = new List<ServerId>();
        var nonVoters = new List<ServerId>();
        var replicas = new List<ServerId>();
        foreach (PolicyServer server in servers)
        {
            List<ServerId> eligible = server.Votes ? voters : nonVoters;
            (server.IsReplica ? replicas : eligible).Add(server.Id);
        }

        return new(voters, nonVoters, replicas);
    }
}
