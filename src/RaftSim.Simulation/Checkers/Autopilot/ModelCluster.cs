using RaftSim.Autopilot;

namespace RaftSim.Simulation.Checkers;

/// <summary>A member of the cluster.</summary>
/// <param name="Id">The server's id.</param>
/// <param name="Version">
/// The version used for upgrade migration; empty if the leader has not received the server's metadata.
/// </param>
/// <param name="Zone">Its zone; empty if it has none, or if zones are off.</param>
/// <param name="IsReadReplica">Whether it is a read replica, which must never vote.</param>
internal sealed record ModelMember(ServerId Id, string Version, string Zone, bool IsReadReplica)
{
    public bool IsVoter { get; init; }

    public bool IsAlive { get; init; } = true;

    public bool IsHealthy { get; init; } = true;

    /// <summary>Whether it has last reported that it applies no entries.</summary>
    public bool CannotApply { get; init; }

    /// <summary>Whether its health has been stable for long enough to be promoted.</summary>
    public bool IsStable { get; init; } = true;

    /// <summary>Whether it has failed, and its prune delay may not have passed.</summary>
    public bool MayReturn { get; init; }

    public int Priority { get; init; }

    /// <summary>Whether another member runs a newer version. <see cref="ModelCluster"/> sets this.</summary>
    public bool IsOutdated { get; init; }

    public bool HasVersion => Version.Length > 0;

    public bool IsDead => !IsAlive && !MayReturn;

    public bool IsHealthyVoter => IsVoter && IsHealthy;

    /// <summary>Whether it is a voter that no standby needs to replace, although it is not healthy.</summary>
    public bool IsHungVoter => IsVoter && IsAlive && CannotApply;

    public bool IsUnhealthyVoter => IsVoter && !IsHealthy;

    public bool IsPromotable => !IsVoter && IsHealthy && IsStable && HasVersion && !IsReadReplica;

    public bool IsReady => IsHealthyVoter || IsPromotable;

    /// <summary>Returns a healthy, stable non-voter.</summary>
    public static ModelMember Of(ServerId id, ServerMetadata metadata, AutopilotConfig config) =>
        new(id, metadata.GetVersion(config), metadata.GetZone(config), metadata.IsReadReplica)
        {
            Priority = ReferenceRules.PriorityOf(metadata.Meta),
        };
}

/// <summary>
/// A point-in-time view of the cluster's members, counted in the terms of docs/reference/AUTOPILOT.md. It makes no
/// decisions: the checkers express their rules with these counts.
/// </summary>
internal sealed class ModelCluster
{
    /// <summary>Groups the members by version and zone.</summary>
    /// <param name="members">The members.</param>
    /// <param name="leader">The leader.</param>
    /// <param name="config">The settings.</param>
    /// <param name="voterTarget">The bounds that <see cref="VoterTargetTracker"/> has computed for this configuration.</param>
    public ModelCluster(IReadOnlyList<ModelMember> members, ServerId leader, AutopilotConfig config, VoterBounds voterTarget)
    {
        string[] versions =
        [
            .. members.Where(static one => one.HasVersion).Select(static one => one.Version).Distinct(StringComparer.Ordinal)
                .Order(Comparer<string>.Create(ReferenceRules.CompareVersions)),
        ];
        NewestVersion = versions.LastOrDefault("");
        string[] outdated = Array.FindAll(versions, version => ReferenceRules.CompareVersions(version, NewestVersion) < 0);
        Config = config;
        Members = [.. members.Select(one => one with { IsOutdated = outdated.Contains(one.Version, StringComparer.Ordinal) })];
        Leader = Find(leader);
        Voters = Array.FindAll(Members, static one => one.IsVoter);
        Eligible = Array.FindAll(Members, static one => !one.IsReadReplica);
        Older = Array.FindAll(Eligible, IsOlder);
        Newer = Array.FindAll(Eligible, one => !IsOlder(one));
        Zones = [.. ByZone(Eligible)];

        // A voter of unknown version may keep an earlier upgrade going, so that the current one starts later.
        bool isCertain = outdated.Length > 0 && Array.TrueForAll(Voters, static one => one.HasVersion);
        VoterTarget = voterTarget.Advance(isCertain ? $"{outdated[0]} {NewestVersion}" : null, Voters.Length);
    }

    public AutopilotConfig Config { get; }

    public ModelMember[] Members { get; }

    /// <summary>The leader; <see langword="null"/> if it is not a member.</summary>
    public ModelMember? Leader { get; }

    public ModelMember[] Voters { get; }

    /// <summary>All members except read replicas.</summary>
    public ModelMember[] Eligible { get; }

    /// <summary>The eligible members that an upgrade replaces.</summary>
    public ModelMember[] Older { get; }

    /// <summary>The other eligible members: all of them outside of an upgrade, and those of unknown version.</summary>
    public ModelMember[] Newer { get; }

    /// <summary>The eligible members that have a zone, in ordinal order of the zones.</summary>
    public IGrouping<string, ModelMember>[] Zones { get; }

    /// <summary>The newest version, even if only a read replica runs it.</summary>
    public string NewestVersion { get; }

    /// <summary>The bounds on the number of voters that an upgrade must keep.</summary>
    public VoterBounds VoterTarget { get; }

    public int HealthyVoters => Voters.Count(static one => one.IsHealthy);

    public int LiveVoters => Eligible.Count(static one => one is { IsVoter: true, IsAlive: true });

    public int OlderVoters => Older.Count(static one => one.IsVoter);

    public int ReadyNewer => Newer.Count(static one => one.IsReady);

    /// <summary>The number of healthy voters beyond one per zone.</summary>
    public int ExtraVoters => Zones.Sum(static zone => Math.Max(0, zone.Count(static one => one.IsHealthyVoter) - 1));

    public int LostZones => Zones.Count(IsLost);

    public int ZonesWithoutVoter => Zones.Count(static zone => !zone.Any(static one => one.IsHealthyVoter));

    /// <summary>Whether MinQuorum allows removing or demoting a voter.</summary>
    public bool IsAboveMinQuorum => (ulong)Voters.Length > Config.MinQuorum;

    /// <summary>Whether there is a newer server for each older voter, and a ready one in each of their zones.</summary>
    public bool MayTakeOver => Math.Max(ReadyNewer, Newer.Count(static one => one.IsVoter)) >= OlderVoters
        && ByZone(Older.Where(static one => one.IsVoter)).All(zone => InZone(Newer, zone.Key).Any(static one => one.IsReady));

    /// <summary>Whether the newer servers must be promoted. Older zones that lack a voter may delay that.</summary>
    public bool MustTakeOver =>
        MayTakeOver && ReadyNewer >= Math.Max(OlderVoters, ReferenceRules.VotersNeeded(ByZone(Older).Count()));

    /// <summary>Whether the newer servers are certain to be enough to replace the older ones.</summary>
    public bool HasEnoughNewer =>
        MustTakeOver && (Zones.Length > 0 || ReadyNewer >= ReferenceRules.VotersNeeded(VoterTarget.Max));

    /// <summary>Whether a zone may have two voters because an upgrade migration is in progress.</summary>
    public bool IsMigrating => OlderVoters > 0 && MayTakeOver;

    /// <summary>Whether the leader may transfer leadership: it is older, and no other older voter can be demoted.</summary>
    public bool MayTransfer => Leader is { IsReadReplica: false, IsOutdated: true } && !Array.Exists(Older, PrecedesTransfer);

    public bool HaveNewerMajority =>
        Newer.Count(static one => one.IsHealthyVoter) >= ReferenceRules.Majority(Newer.Count(static one => one.IsVoter));

    /// <summary>Returns the servers of one zone or, for an empty name, those without a zone.</summary>
    public static IEnumerable<ModelMember> InZone(IEnumerable<ModelMember> servers, string zone) =>
        servers.Where(one => string.Equals(one.Zone, zone, StringComparison.Ordinal));

    /// <summary>Returns whether no server of a zone is healthy, and one of them votes or all are dead.</summary>
    public static bool IsLost(IEnumerable<ModelMember> zone) =>
        zone.All(static one => !one.IsHealthy) && (zone.Any(static one => one.IsVoter) || zone.All(static one => !one.IsAlive));

    public ModelMember? Find(ServerId id) => Array.Find(Members, one => one.Id == id);

    /// <summary>Returns the eligible members in the zone of a server; none if it has no zone.</summary>
    public ModelMember[] ZoneOf(ModelMember server) => server.Zone.Length == 0 ? [] : [.. InZone(Eligible, server.Zone)];

    /// <summary>Returns whether an upgrade replaces a server.</summary>
    public bool IsOlder(ModelMember server) => server.IsOutdated && !Config.DisableUpgradeMigration;

    /// <summary>Returns whether a majority of the other voters is healthy.</summary>
    public bool CanDemote(ModelMember voter)
    {
        int remainingHealthy = voter.IsHealthy ? HealthyVoters - 1 : HealthyVoters;
        return remainingHealthy >= ReferenceRules.Majority(Voters.Length - 1);
    }

    private bool PrecedesTransfer(ModelMember older)
    {
        bool isExemptFromMinQuorum = older.IsHealthy && Config.EnableRedundancyZones;
        return older.IsVoter && older != Leader && (IsAboveMinQuorum || isExemptFromMinQuorum);
    }

    private static IEnumerable<IGrouping<string, ModelMember>> ByZone(IEnumerable<ModelMember> servers) => servers
        .Where(static one => one.Zone.Length > 0)
        .GroupBy(static one => one.Zone, StringComparer.Ordinal)
        .OrderBy(static zone => zone.Key, StringComparer.Ordinal);
}
