using RaftSim.Autopilot;

namespace RaftSim.Simulation.Checkers;

/// <summary>A member of the cluster.</summary>
/// <param name="Id">The server's id.</param>
/// <param name="Version">
/// The version used for upgrade migration; empty if the leader has not received the server's metadata.
/// </param>
/// <param name="Zone">Its zone; empty if it has none, or if zones are off.</param>
/// <param name="IsReplica">Whether it is a read replica, which must never vote.</param>
internal sealed record Elector(ServerId Id, string Version, string Zone, bool IsReplica)
{
    public bool Votes { get; init; }

    public bool IsAlive { get; init; } = true;

    public bool IsHealthy { get; init; } = true;

    /// <summary>Whether its health has been stable for long enough to be promoted.</summary>
    public bool IsStable { get; init; } = true;

    /// <summary>Whether another member runs a newer version. <see cref="Electorate"/> sets this.</summary>
    public bool IsBehind { get; init; }

    public bool IsKnown => Version.Length > 0;

    public bool IsHealthyVoter => Votes && IsHealthy;

    public bool IsUnhealthyVoter => Votes && !IsHealthy;

    public bool IsCandidate => !Votes && IsHealthy && IsStable && IsKnown && !IsReplica;

    public bool IsReady => IsHealthyVoter || IsCandidate;

    /// <summary>Returns a healthy, stable non-voter.</summary>
    public static Elector Of(ServerId id, TrueServer what, AutopilotConfig config) =>
        new(id, what.VersionBy(config), what.ZoneBy(config), what.IsReplica);
}

/// <summary>
/// A point-in-time view of the cluster's members, counted in the terms of docs/AUTOPILOT.md, "The whole policy". It makes no
/// decisions: the checkers express their rules with these counts.
/// </summary>
internal sealed class Electorate
{
    /// <summary>Groups the members by version and zone.</summary>
    /// <param name="members">The members.</param>
    /// <param name="leader">The leader.</param>
    /// <param name="config">The settings.</param>
    /// <param name="census">The bounds that <see cref="VoterCensus"/> has computed for this configuration.</param>
    public Electorate(IReadOnlyList<Elector> members, ServerId leader, AutopilotConfig config, Headcount census)
    {
        string[] versions =
        [
            .. members.Where(static one => one.IsKnown).Select(static one => one.Version).Distinct(StringComparer.Ordinal)
                .Order(Comparer<string>.Create(Rulebook.CompareVersions)),
        ];
        Newest = versions.LastOrDefault("");
        string[] behind = Array.FindAll(versions, version => Rulebook.CompareVersions(version, Newest) < 0);
        Config = config;
        Members = [.. members.Select(one => one with { IsBehind = behind.Contains(one.Version, StringComparer.Ordinal) })];
        Leader = Find(leader);
        Voters = Array.FindAll(Members, static one => one.Votes);
        Eligible = Array.FindAll(Members, static one => !one.IsReplica);
        Older = Array.FindAll(Eligible, IsOlder);
        Newer = Array.FindAll(Eligible, one => !IsOlder(one));
        Zones = [.. ByZone(Eligible)];

        // A voter of unknown version may keep an earlier upgrade going, so that the current one starts later.
        bool isCertain = behind.Length > 0 && Array.TrueForAll(Voters, static one => one.IsKnown);
        Census = census.Continued(isCertain ? $"{behind[0]} {Newest}" : null, Voters.Length);
    }

    public AutopilotConfig Config { get; }

    public Elector[] Members { get; }

    /// <summary>The leader; <see langword="null"/> if it is not a member.</summary>
    public Elector? Leader { get; }

    public Elector[] Voters { get; }

    /// <summary>All members except read replicas.</summary>
    public Elector[] Eligible { get; }

    /// <summary>The eligible members that an upgrade replaces.</summary>
    public Elector[] Older { get; }

    /// <summary>The other eligible members: all of them outside of an upgrade, and those of unknown version.</summary>
    public Elector[] Newer { get; }

    /// <summary>The eligible members that have a zone, in ordinal order of the zones.</summary>
    public IGrouping<string, Elector>[] Zones { get; }

    /// <summary>The newest version, even if only a read replica runs it.</summary>
    public string Newest { get; }

    /// <summary>The bounds on the number of voters that an upgrade must keep.</summary>
    public Headcount Census { get; }

    public int HealthyVoters => Voters.Count(static one => one.IsHealthy);

    public int LiveVoters => Eligible.Count(static one => one is { Votes: true, IsAlive: true });

    public int OlderVoters => Older.Count(static one => one.Votes);

    public int ReadyNewer => Newer.Count(static one => one.IsReady);

    /// <summary>The number of healthy voters beyond one per zone.</summary>
    public int Substitutes => Zones.Sum(static zone => Math.Max(0, zone.Count(static one => one.IsHealthyVoter) - 1));

    public int LostZones => Zones.Count(IsLost);

    public int ZonesWithoutVoter => Zones.Count(static zone => !zone.Any(static one => one.IsHealthyVoter));

    /// <summary>Whether MinQuorum allows removing or demoting a voter.</summary>
    public bool IsAboveMinQuorum => (ulong)Voters.Length > Config.MinQuorum;

    /// <summary>Whether there is a newer server for each older voter, and a ready one in each of their zones.</summary>
    public bool MayTakeOver => Math.Max(ReadyNewer, Newer.Count(static one => one.Votes)) >= OlderVoters
        && ByZone(Older.Where(static one => one.Votes)).All(zone => In(Newer, zone.Key).Any(static one => one.IsReady));

    /// <summary>Whether the newer servers must be promoted. Older zones that lack a voter may delay that.</summary>
    public bool MustTakeOver => MayTakeOver && ReadyNewer >= Math.Max(OlderVoters, Rulebook.VotersNeeded(ByZone(Older).Count()));

    /// <summary>Whether the newer servers are certain to be enough to replace the older ones.</summary>
    public bool AreEnough => MustTakeOver && (Zones.Length > 0 || ReadyNewer >= Rulebook.VotersNeeded(Census.Most));

    /// <summary>Whether a zone may have two voters because votes are moving to newer servers.</summary>
    public bool AreVotesMoving => OlderVoters > 0 && MayTakeOver;

    /// <summary>Whether the leader is older, and MinQuorum allows no other older voter to be demoted.</summary>
    public bool IsLeaderNext => Leader is { IsReplica: false, IsBehind: true } && !Array.Exists(
        Older, one => one.Votes && one != Leader && (IsAboveMinQuorum || (one.IsHealthy && Config.EnableRedundancyZones)));

    public bool HaveNewerMajority =>
        Newer.Count(static one => one.IsHealthyVoter) >= Rulebook.Majority(Newer.Count(static one => one.Votes));

    /// <summary>Returns the servers of one zone or, for an empty name, those without a zone.</summary>
    public static IEnumerable<Elector> In(IEnumerable<Elector> servers, string zone) =>
        servers.Where(one => string.Equals(one.Zone, zone, StringComparison.Ordinal));

    /// <summary>Returns whether no server of a zone is healthy, and one of them votes or all are dead.</summary>
    public static bool IsLost(IEnumerable<Elector> zone) =>
        zone.All(static one => !one.IsHealthy) && (zone.Any(static one => one.Votes) || zone.All(static one => !one.IsAlive));

    public Elector? Find(ServerId id) => Array.Find(Members, one => one.Id == id);

    /// <summary>Returns the eligible members in the zone of a server; none if it has no zone.</summary>
    public Elector[] ZoneOf(Elector server) => server.Zone.Length == 0 ? [] : [.. In(Eligible, server.Zone)];

    /// <summary>Returns whether an upgrade replaces a server.</summary>
    public bool IsOlder(Elector server) => server.IsBehind && !Config.DisableUpgradeMigration;

    /// <summary>Returns whether a majority of the other voters is healthy.</summary>
    public bool CanSpare(Elector voter) => HealthyVoters - (voter.IsHealthy ? 1 : 0) >= Rulebook.Majority(Voters.Length - 1);

    private static IEnumerable<IGrouping<string, Elector>> ByZone(IEnumerable<Elector> servers) => servers
        .Where(static one => one.Zone.Length > 0)
        .GroupBy(static one => one.Zone, StringComparer.Ordinal)
        .OrderBy(static zone => zone.Key, StringComparer.Ordinal);
}
