using RaftSim.Autopilot;

namespace RaftSim.Server;

/// <summary>
/// A server process that this server has heard from, keyed by id, data directory and address. So a wiped server is a new member,
/// and a clone of a data directory at another address is distinct from the original.
/// </summary>
internal sealed class Member
{
    internal Member(ServerId id, DiskId disk, ServerAddress address, MonoTime now)
    {
        Id = id;
        StableSince = now;
        HeardAt = now;
        Disk = disk;
        Address = address;
    }

    /// <summary>Its id.</summary>
    public ServerId Id { get; }

    /// <summary>The identity of its data directory.</summary>
    public DiskId Disk { get; }

    /// <summary>The address that it sends from.</summary>
    public ServerAddress Address { get; }

    /// <summary>Since when it has been in contact without a gap longer than <see cref="MemberTable.SilenceMax"/>.</summary>
    internal MonoTime StableSince { get; set; }

    /// <summary>When its latest message arrived.</summary>
    public MonoTime HeardAt { get; internal set; }

    /// <summary>Whether its disk was full when it last reported to this server.</summary>
    public bool IsDiskFull { get; internal set; }

    /// <summary>The free space that it last reported to this server, if any.</summary>
    internal long? FreeBytes { get; set; }

    /// <summary>The term in which this server last received its stats.</summary>
    internal Term StatsTerm { get; set; }

    /// <summary>
    /// When its latest response to this server arrived, which proves two-way connectivity; <see langword="null"/> if never.
    /// </summary>
    public MonoTime? AnsweredAt { get; internal set; }

    /// <summary>Its latest response to a stats request of round 0.</summary>
    internal ProbeResponse? LatestProbe { get; set; }

    /// <summary>The <see cref="StatsReply.FailedTrial"/> of its latest stats, if any.</summary>
    internal (TrialResult Trial, MonoTime ReceivedAt)? FailedTrial { get; set; }

    /// <summary>When this server, as leader, last admitted it; <see langword="null"/> if never.</summary>
    internal MonoTime? AdmittedAt { get; set; }

    /// <summary>What it has announced about itself; <see langword="null"/> before its first announcement.</summary>
    public Announcement? Announcement { get; internal set; }

    /// <summary>When its latest announcement arrived.</summary>
    internal MonoTime AnnouncedAt { get; set; }
}

/// <summary>
/// Records the last contact with each server, for timeout-based failure detection. A gossip protocol can replace this table,
/// because autopilot sees only <see cref="AutopilotServer"/> records.
/// </summary>
internal sealed class MemberTable
{
    // Twice the size of the largest configuration, which is enough for every server and its predecessor.
    private const int MembersMax = 2 * Limits.ConfigurationServersMax;

    private static readonly MemberOrder _order = new();
    private static readonly ByDisk _byDisk = new();

    private readonly SortedSet<Member> _members = new(_order);

    // Indexes over the same members: there is a lookup for every incoming message and every outgoing response.
    private readonly Lookup<(ServerId Id, DiskId Disk, ServerAddress Address), Member> _byIdentity = new(_byDisk);
    private readonly Lookup<ServerId, List<Member>> _byId = new();
    private readonly Lookup<ServerAddress, List<Member>> _byAddress = new();

    // Caches the member last heard from, which avoids most lookups: a follower hears almost only from its leader.
    private Member? _lastHeard;

    /// <summary>The longest gap in contact after which a server is still considered stable. Default: 5 s.</summary>
    public Duration SilenceMax { get; init; } = Duration.Seconds(5);

    /// <summary>The clock that measures the silence of members.</summary>
    internal ListeningClock Listening { get; init; } = new();

    /// <summary>All members, ordered by id, disk and address.</summary>
    public IEnumerable<Member> All => _members;

    /// <summary>Records contact with a member, and adds it if it is new.</summary>
    public Member Heard(ServerId id, DiskId disk, ServerAddress address, MonoTime now)
    {
        Member? member = Find(id, disk, address);
        if (member is null)
        {
            EvictOldestIfFull();
            member = new Member(id, disk, address, now);
            _members.Add(member);
            _byIdentity[(id, disk, address)] = member;
            AddToIndex(_byId, id, member);
            AddToIndex(_byAddress, address, member);
        }

        if (Listening.Elapsed(member.HeardAt, now) > SilenceMax)
        {
            member.StableSince = now;
        }

        member.HeardAt = now;
        _lastHeard = member;
        return member;
    }

    /// <summary>
    /// Finds a member by id and disk; the one last heard from if there are several. Returns <see langword="null"/>
    /// if no such member is known.
    /// </summary>
    public Member? Find(ServerId id, DiskId disk)
    {
        // Fast path: most responses go to the server just heard from, and usually no two members share an id.
        if (_byId.Count == _byIdentity.Count && _lastHeard is { } last && last.Disk == disk && last.Id == id)
        {
            return last;
        }

        Member? latest = null;
        foreach (Member member in MembersOf(_byId, id))
        {
            bool isLater = latest is null || member.HeardAt > latest.HeardAt;
            if (member.Disk == disk && isLater)
            {
                latest = member;
            }
        }

        return latest;
    }

    /// <summary>
    /// Finds a member by id, disk and address; <see langword="null"/> if it was never heard from at that address.
    /// </summary>
    public Member? Find(ServerId id, DiskId disk, ServerAddress address)
    {
        if (_lastHeard is { } last && last.Disk == disk && last.Id == id && last.Address == address)
        {
            return last;
        }

        return _byIdentity.TryFind((id, disk, address), out Member member) ? member : null;
    }

    /// <summary>
    /// Like <see cref="Find(ServerId, DiskId)"/>, but prefers the member at an address to a clone that runs beside it.
    /// </summary>
    internal Member? FindOriginal(ServerId id, DiskId disk, ServerAddress address)
    {
        Member? latest = Find(id, disk);
        Member? original = Find(id, disk, address);
        bool areBothRunning = original is not null && original.HeardAt >= latest!.StableSince
            && latest.HeardAt - original.HeardAt <= SilenceMax;
        return areBothRunning ? original : latest;
    }

    /// <summary>
    /// The member last heard from with an id, regardless of its disk; <see langword="null"/> if the id is not known.
    /// </summary>
    public Member? FindLatest(ServerId id) => Latest(MembersOf(_byId, id));

    /// <summary>The member last heard from at an address; <see langword="null"/> if the address is not known.</summary>
    public Member? FindLatest(ServerAddress address) => Latest(MembersOf(_byAddress, address));

    private static List<Member> MembersOf<TKey>(Lookup<TKey, List<Member>> table, TKey key)
        where TKey : notnull => table.TryFind(key, out List<Member> members) ? members : [];

    private static Member? Latest(List<Member> members)
    {
        Member? latest = null;
        foreach (Member member in members)
        {
            if (latest is null || member.HeardAt > latest.HeardAt)
            {
                latest = member;
            }
        }

        return latest;
    }

    // The lists are sorted, so that ties between members heard from at the same time are broken deterministically.
    private static void AddToIndex<TKey>(Lookup<TKey, List<Member>> table, TKey key, Member member)
        where TKey : notnull
    {
        if (!table.TryFind(key, out List<Member> members))
        {
            members = [];
            table[key] = members;
        }

        members.Insert(~members.BinarySearch(member, _order), member);
    }

    private static void RemoveFromIndex<TKey>(Lookup<TKey, List<Member>> table, TKey key, Member member)
        where TKey : notnull
    {
        List<Member> members = table[key];
        members.Remove(member);
        if (members.Count == 0)
        {
            table.Remove(key);
        }
    }

    private void EvictOldestIfFull()
    {
        if (_members.Count >= MembersMax)
        {
            Member oldest = _members.MinBy(member => member.HeardAt)!;
            _members.Remove(oldest);
            _byIdentity.Remove((oldest.Id, oldest.Disk, oldest.Address));
            _lastHeard = null;
            RemoveFromIndex(_byId, oldest.Id, oldest);
            RemoveFromIndex(_byAddress, oldest.Address, oldest);
        }
    }

    private sealed class MemberOrder : IComparer<Member>
    {
        public int Compare(Member? x, Member? y)
        {
            int order = x!.Id.CompareTo(y!.Id);
            if (order == 0)
            {
                order = x.Disk.High.CompareTo(y.Disk.High);
            }

            if (order == 0)
            {
                order = x.Disk.Low.CompareTo(y.Disk.Low);
            }

            return order != 0 ? order : x.Address.CompareTo(y.Address);
        }
    }

    // Disk ids are random, so they serve as hash codes, which avoids hashing the strings.
    private sealed class ByDisk : IEqualityComparer<(ServerId Id, DiskId Disk, ServerAddress Address)>
    {
        public bool Equals(
            (ServerId Id, DiskId Disk, ServerAddress Address) x, (ServerId Id, DiskId Disk, ServerAddress Address) y) =>
            x.Disk == y.Disk && x.Id == y.Id && x.Address == y.Address;

        public int GetHashCode((ServerId Id, DiskId Disk, ServerAddress Address) obj) => unchecked((int)obj.Disk.Low);
    }
}
