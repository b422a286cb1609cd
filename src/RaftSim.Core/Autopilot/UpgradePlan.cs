using System.Globalization;

namespace RaftSim.Autopilot;

/// <summary>
/// Determines the phase of the migration to the newest version, and its promotions and demotions. Rules:
/// docs/reference/AUTOPILOT.md, "Upgrade migration".
/// </summary>
internal sealed class UpgradePlan
{
    private readonly PolicyView _view;
    private readonly PolicyServer[] _newer;
    private readonly PolicyServer[] _older;
    private readonly string _blockedReason = "";
    private readonly bool _hasShortfall;

    public UpgradePlan(PolicyView view)
    {
        _view = view;
        _newer = [.. view.Eligible.Where(static server => server.IsNewest)];
        _older = [.. view.Eligible.Where(static server => !server.IsNewest)];
        bool isIdle = view.Servers.All(static server => server.IsNewest);
        if (view.Config.DisableUpgradeMigration || isIdle)
        {
            Plan = VoterPlan.Of(view.Eligible, view.Config);
            Status = view.Config.DisableUpgradeMigration ? UpgradeStatus.Disabled : UpgradeStatus.Idle;
            return;
        }

        _blockedReason = FindBlockedReason();
        _hasShortfall = UpgradeVoters.HasShortfall(view, _newer.Count(IsReady), couldTakeOver: _blockedReason.Length == 0);
        if (_hasShortfall)
        {
            _blockedReason = "";
        }

        IEnumerable<PolicyServer> eligible = _hasShortfall ? view.Eligible : NewSide();
        PolicyServer[] pool = _blockedReason.Length > 0 ? [.. OldSide()] : [.. eligible];
        Plan = VoterPlan.Of(pool, view.Config);
        for (int i = 0; i < Plan.Promotions.Count; i++)
        {
            Plan.Promotions[i] = WithVersionInReason(Plan.Promotions[i]);
        }

        Status = StatusOf();
    }

    public UpgradeStatus Status { get; }

    /// <summary>The desired voter set, chosen from the servers that are eligible in this phase.</summary>
    public VoterPlan Plan { get; }

    /// <summary>The older servers to demote now. Empty while the newer servers still need them.</summary>
    public IEnumerable<SuffrageChange> Demotions => Status is UpgradeStatus.Demoting && NewerHaveQuorum
        ? OldVoters.Select(server => new SuffrageChange(server, new(
            ReasonCode.Upgrade, $"it runs {server.Version}, and the cluster is upgrading to {_view.Target}")))
        : [];

    /// <summary>The deferred promotions of newer servers and demotions of older ones, with the reasons.</summary>
    public IEnumerable<AutopilotRefusal> Refusals => Status switch
    {
        UpgradeStatus.AwaitNewVoters when _hasShortfall => OldVoters.Select(server => new AutopilotRefusal(
            server.Id, EventAction.Demote, ReasonCode.UpgradeWaits, string.Create(
                CultureInfo.InvariantCulture,
                $"did not demote {server.Name}: servers that run {_view.Target} have replaced {_newer.Count(IsReady)} of "
                    + $"{UpgradeVoters.NeededToDemote(_view)} voters"))),
        UpgradeStatus.AwaitNewVoters => _newer
            .Where(server => server.IsPromotable && !IsBeingPromoted(server))
            .Select(server => new AutopilotRefusal(server.Id, EventAction.Promote, ReasonCode.UpgradeWaits,
                $"did not promote {server.Name}: it runs {server.Version}, and {_blockedReason}")),
        UpgradeStatus.Demoting when !NewerHaveQuorum => OldVoters.Select(server => new AutopilotRefusal(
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
        Target = SideOf(_view.Servers.Where(static server => server.IsNewest)),
        Other = SideOf(_view.Servers.Where(static server => !server.IsNewest)),
        Zones =
        [
            .. PolicyView.ByZone(_view.Eligible).Select(static zone => new UpgradeZone(
                zone.Key,
                SideOf(zone.Where(static server => server.IsNewest)),
                SideOf(zone.Where(static server => !server.IsNewest)))),
        ],
    };

    private IEnumerable<PolicyServer> OldVoters => _older.Where(static server => server.IsVoter && !server.IsLeader);

    private bool NewerHaveQuorum
    {
        get
        {
            int voters = _newer.Count(static server => server.IsVoter);
            return _newer.Count(static server => server.IsVoter && server.IsHealthy) >= AutopilotEngine.Quorum(voters);
        }
    }

    /// <summary>Returns why a server may not vote in this phase; <see langword="null"/> if its version is no obstacle.</summary>
    public string? FindExclusion(PolicyServer server) => Status switch
    {
        UpgradeStatus.Idle or UpgradeStatus.Disabled => null,
        UpgradeStatus.AwaitNewVoters when _hasShortfall || OldSide().Contains(server) => null,
        UpgradeStatus.AwaitNewVoters => $"the migration to {_view.Target} awaits more servers of that version",
        _ => _hasShortfall || NewSide().Contains(server) ? null : $"version {server.Version} is older than {_view.Target}",
    };

    // The voter plan covers only one side of the upgrade, but the zone may have a voter on the other side.
    private SuffrageChange WithVersionInReason(SuffrageChange change)
    {
        bool hasVoterOnOtherSide = change.Reason.Code == ReasonCode.ZoneWithoutVoter
            && HealthyZonesOf(_view.Eligible.Where(static server => server.IsVoter)).Contains(change.Server.Zone);
        return hasVoterOnOtherSide
            ? change with { Reason = change.Reason with { Text = $"{change.Reason.Text} that runs {change.Server.Version}" } }
            : change;
    }

    // Returns why the newer servers cannot take over yet; empty if they can.
    private string FindBlockedReason()
    {
        int ready = _newer.Count(IsReady);
        int needed = UpgradeVoters.NeededToPromote(_older);
        if (ready < needed && _newer.Count(static server => server.IsVoter) < needed)
        {
            return string.Create(
                CultureInfo.InvariantCulture,
                $"only {ready} of the {needed} servers needed to replace the other versions are ready");
        }

        var zones = new SortedSet<string>(_newer.Where(IsReady).Select(static server => server.Zone), StringComparer.Ordinal);
        foreach (PolicyServer old in _older)
        {
            if (old.IsVoter && old.Zone.Length > 0 && !zones.Contains(old.Zone))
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
        SortedSet<string> healthyZones = HealthyZonesOf(_older);
        SortedSet<string> alive = HealthyZonesOf(_view.Eligible);
        bool isZoneLost = PolicyView.ByZone(_view.Eligible).Any(zone => !alive.Contains(zone.Key));
        bool areVotersMissing = UpgradeVoters.AreMissing(_view);
        return _view.Eligible.Where(server => !server.IsNewest || server.IsVoter || MayFillGap(server));

        bool MayFillGap(PolicyServer server) =>
            server.Zone.Length > 0 ? isZoneLost || !healthyZones.Contains(server.Zone) : areVotersMissing;
    }

    // Includes the older servers of a zone that has no healthy newer server, so that the zone keeps a vote.
    private IEnumerable<PolicyServer> NewSide()
    {
        SortedSet<string> healthyZones = HealthyZonesOf(_newer);
        return _view.Eligible.Where(server => server.IsNewest || (server.Zone.Length > 0 && !healthyZones.Contains(server.Zone)));
    }

    private static SortedSet<string> HealthyZonesOf(IEnumerable<PolicyServer> servers) =>
        new(servers.Where(static server => server.IsHealthy).Select(static server => server.Zone), StringComparer.Ordinal);

    private bool IsBeingPromoted(PolicyServer server) => Plan.Promotions.Exists(change => change.Server.Id == server.Id);

    private static bool IsReady(PolicyServer server) => server.IsVoter ? server.IsHealthy : server.IsPromotable;

    private UpgradeStatus StatusOf()
    {
        if (_blockedReason.Length > 0)
        {
            return UpgradeStatus.AwaitNewVoters;
        }

        if (Plan.Promotions.Count > 0)
        {
            return UpgradeStatus.Promoting;
        }

        if (_hasShortfall)
        {
            return UpgradeStatus.AwaitNewVoters;
        }

        // Voters that MinQuorum protects stay, whichever server leads.
        bool isAtMinQuorum =
            (ulong)Math.Max(0, _view.Servers.Count(static server => server.IsVoter) - 1) < _view.Config.MinQuorum;
        bool hasZones = _view.Config.EnableRedundancyZones;
        bool MustStay(PolicyServer server) => isAtMinQuorum && (!server.IsHealthy || !hasZones);
        if (_view.Leader is { IsNewest: false, IsReplica: false } && OldVoters.All(MustStay))
        {
            return UpgradeStatus.LeaderTransfer;
        }

        if (Array.Exists(_older, static server => server.IsVoter))
        {
            return UpgradeStatus.Demoting;
        }

        return HasFewerNewServers() ? UpgradeStatus.AwaitNewServers : UpgradeStatus.AwaitServerRemoval;
    }

    // Counts only servers that are present and ready, because a missing server cannot replace an older one.
    private bool HasFewerNewServers()
    {
        int replicas = _view.Servers.Count(static server => server.IsReplica && server.IsNewest && server.IsHealthy);
        int oldReplicas = _view.Servers.Count(static server => server.IsReplica && !server.IsNewest);
        if (replicas < oldReplicas)
        {
            return true;
        }

        return _view.Config.EnableRedundancyZones
            ? _older.GroupBy(static server => server.Zone, StringComparer.Ordinal).Any(zone => zone.Count() > ReadyIn(zone.Key))
            : _newer.Count(IsReady) < _older.Length;

        int ReadyIn(string zone) =>
            _newer.Count(server => IsReady(server) && string.Equals(server.Zone, zone, StringComparison.Ordinal));
    }

    private static UpgradeSide SideOf(IEnumerable<PolicyServer> servers)
    {
        var voters = new List<ServerId>();
        var nonVoters = new List<ServerId>();
        var replicas = new List<ServerId>();
        foreach (PolicyServer server in servers)
        {
            List<ServerId> group = server switch { { IsReplica: true } => replicas, { IsVoter: true } => voters, _ => nonVoters };
            group.Add(server.Id);
        }

        return new(voters, nonVoters, replicas);
    }
}
