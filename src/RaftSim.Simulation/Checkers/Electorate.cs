using RaftSim.Autopilot;

namespace RaftSim.Simulation.Checkers;

/// <summary>A member of the cluster as its leader knows it.</summary>
/// <param name="Id">The server's id.</param>
/// <param name="What">The properties that it has announced; <see langword="null"/> if the leader has not heard them.</param>
/// <param name="Votes">Whether it has a vote.</param>
/// <param name="IsHealthy">Whether it is healthy.</param>
/// <param name="IsAlive">Whether it answers.</param>
internal sealed record Elector(ServerId Id, TrueServer? What, bool Votes, bool IsHealthy, bool IsAlive)
{
    /// <summary>Whether it has no vote, and has been healthy for long enough to get one.</summary>
    public bool IsCandidate { get; init; }

    public bool IsHealthyVoter => Votes && IsHealthy;

    public bool IsDeadVoter => Votes && !IsHealthy;
}

/// <summary>
/// The checkers' model of which servers should vote: now, and when an upgrade or a move is done. It uses no code of the
/// policy. Source: docs/AUTOPILOT.md, "The whole policy".
/// </summary>
internal sealed class Electorate
{
    private readonly Elector[] _members;
    private readonly AutopilotConfig _config;

    // The servers that may vote, and the same by version. A server of unknown version counts as newer.
    private readonly Elector[] _eligible;
    private readonly Elector[] _newer;
    private readonly Elector[] _older;
    private readonly bool _isUpgrading;

    public Electorate(IEnumerable<Elector> members, AutopilotConfig config)
    {
        _members = [.. members];
        _config = config;

        // A server that has no vote and has not announced its properties gets no vote until it does.
        _eligible = Array.FindAll(_members, static one => one.What is { } what ? !what.IsReplica : one.Votes);

        // A read replica may be the first to run the newest version. All others then wait for voters that run it, too.
        string? newest = _members.Select(one => one.What?.VersionBy(config)).OfType<string>()
            .Max(Comparer<string>.Create(Rulebook.CompareVersions));
        _isUpgrading = !config.DisableUpgradeMigration && Array.Exists(_members, IsOlder);
        _older = _isUpgrading ? Array.FindAll(_eligible, IsOlder) : [];
        _newer = _isUpgrading ? Array.FindAll(_eligible, one => !IsOlder(one)) : _eligible;

        bool IsOlder(Elector one) => one.What is { } what && Rulebook.CompareVersions(what.VersionBy(config), newest!) < 0;
    }

    /// <summary>Returns why a server should get a vote now; empty if no vote is due.</summary>
    /// <param name="votersBefore">The number of voters that an upgrade must keep, or less.</param>
    public string WhyVoteIsDue(int votersBefore)
    {
        if (!_isUpgrading)
        {
            return WhyDueIn(_eligible) ?? WhySubstituteIsDue() ?? "";
        }

        if (Array.Exists(_members, static one => one.What is null))
        {
            return "";
        }

        Elector[] ready = Array.FindAll(_newer, static one => one.IsCandidate || one.IsHealthyVoter);
        bool areEnough = CanReplaceOlder(ready) && ready.Length >= Rulebook.VotersNeeded(ZonesOf(_older).Count());
        return WhyDueInAnyVersion(votersBefore) ?? (areEnough ? WhyDueIn(_newer) : null) ?? "";
    }

    /// <summary>
    /// Returns the failure tolerance after all changes, if all servers stay as healthy as they are. In an upgrade it is the
    /// smaller of two: it is unknown whether an older server loses its vote within its zone or to newer servers.
    /// </summary>
    /// <param name="demoted">The server that is losing its vote.</param>
    public int FinalTolerance(ServerId demoted)
    {
        if (_older.Length == 0)
        {
            return ToleranceOf(_eligible, 0);
        }

        // Until the newer servers can take over, one of them loses its vote only to another one of its zone.
        int within = ToleranceOf(_older.Concat(_newer.Where(static one => one.Votes)), 0);
        bool isWithin = Array.Exists(_newer, one => one.Id == demoted)
            && !CanReplaceOlder(Array.FindAll(_newer, static one => one.IsHealthy));
        int outside = ZonesOf(_older).Except(ZonesOf(_newer), StringComparer.Ordinal).Count();
        return isWithin ? within : Math.Min(within, ToleranceOf(_newer, outside));
    }

    // Whether these newer servers are as many as the older voters, and one is in each of their zones.
    private bool CanReplaceOlder(Elector[] newer)
    {
        Elector[] voters = Array.FindAll(_older, static one => one.Votes);
        return newer.Length >= voters.Length && !ZonesOf(voters).Except(ZonesOf(newer), StringComparer.Ordinal).Any();
    }

    // Every server without a zone votes, and one healthy server of each zone.
    private string? WhyDueIn(Elector[] pool)
    {
        foreach (Zone zone in ByZone(pool))
        {
            if (zone.Candidate is { } candidate && (zone.IsNone || zone.HealthyVoters == 0))
            {
                return zone.IsNone
                    ? $"{candidate.Id} is stable"
                    : $"{candidate.Id} is stable and zone {zone.Name} has no healthy voter";
            }
        }

        return null;
    }

    private string? WhySubstituteIsDue()
    {
        Zone[] zones = [.. ByZone(_eligible).Where(static zone => !zone.IsNone)];
        Zone[] lost = Array.FindAll(zones, static zone => zone.IsLost);
        bool isDue = lost.Length > zones.Sum(static zone => zone.Substitutes)
            && Array.Exists(zones, static zone => zone.Candidate is not null);
        return isDue ? $"zone {lost[^1].Name} is lost and has no substitute" : null;
    }

    // While there are fewer voters than before the upgrade, or none in a zone, a vote is due whatever the version.
    private string? WhyDueInAnyVersion(int votersBefore)
    {
        bool areMissing = !ZonesOf(_eligible).Any()
            && _eligible.Count(static one => one.Votes) < Rulebook.VotersNeeded(votersBefore);
        foreach (Zone zone in ByZone(_eligible))
        {
            if (zone.Candidate is { } candidate && (zone.IsNone ? areMissing : zone.Healthy + zone.DeadVoters == 1))
            {
                return zone.IsNone
                    ? $"{candidate.Id} is stable and voters are missing"
                    : $"{candidate.Id} is stable and alone in zone {zone.Name}";
            }
        }

        return null;
    }

    // The tolerance when the votes have moved to a pool. Zones outside of it are covered by the substitutes that they have.
    private int ToleranceOf(IEnumerable<Elector> pool, int outside)
    {
        ILookup<bool, Zone> groups = ByZone(pool).ToLookup(static zone => zone.IsNone);
        (IEnumerable<Zone> unzoned, IEnumerable<Zone> zones) = (groups[true], groups[false]);
        int lost = zones.Count(static zone => zone.IsLost);
        int healthy = unzoned.Sum(static zone => zone.Healthy) + zones.Count(static zone => zone.Healthy > 0)
            + Math.Min(lost, zones.Sum(static zone => Math.Max(0, zone.Healthy - 1)))
            + Math.Clamp(zones.Sum(static zone => zone.Substitutes) - lost, 0, outside);
        int staying = unzoned.Sum(static zone => zone.DeadVoters) + zones.Where(static zone => zone.Healthy == 0)
            .Sum(zone => zone.Members.Count(one => one.IsDeadVoter && (one.IsAlive || !_config.CleanupDeadServers)));

        // MinQuorum may protect the other dead voters, too.
        int going = _members.Count(static one => one.IsDeadVoter) - staying;
        int spare = _members.Count(static one => one.Votes) - (int)Math.Min(_config.MinQuorum, int.MaxValue);
        int voters = healthy + staying + going - Math.Clamp(spare, 0, going);
        return Math.Max(0, healthy - Rulebook.Majority(voters));
    }

    private IEnumerable<Zone> ByZone(IEnumerable<Elector> pool) => pool
        .GroupBy(one => one.What?.ZoneBy(_config) ?? "", StringComparer.Ordinal)
        .Select(static zone => new Zone(zone.Key, [.. zone]));

    private IEnumerable<string> ZonesOf(Elector[] pool) =>
        ByZone(pool).Where(static zone => !zone.IsNone).Select(static zone => zone.Name);

    // The servers of one zone or, with an empty name, all that have no zone.
    private sealed record Zone(string Name, Elector[] Members)
    {
        public bool IsNone => Name.Length == 0;

        public int Healthy => Members.Count(static one => one.IsHealthy);

        public int HealthyVoters => Members.Count(static one => one.IsHealthyVoter);

        public int DeadVoters => Members.Count(static one => one.IsDeadVoter);

        // The votes that the zone holds for other zones.
        public int Substitutes => Math.Max(0, HealthyVoters - 1);

        public Elector? Candidate => Array.Find(Members, static one => one.IsCandidate);

        public bool IsLost => Healthy == 0 && (DeadVoters > 0 || Array.TrueForAll(Members, static one => !one.IsAlive));
    }
}
