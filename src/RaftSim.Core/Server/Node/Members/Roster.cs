using RaftSim.Autopilot;

namespace RaftSim.Server;

// A server reports another as alive if it has heard from it within FailureTimeout, or if the roster says so. So a follower
// reports a failure up to AutopilotStateInterval later than the leader. An announcement that is newer than the roster replaces a
// live server's version and tags for one FailureTimeout. A server that the current leader does not list is alive only for those
// that hear from it directly. The roster stays valid for one FailureTimeout after the leader is lost. By then the remaining
// servers have heard from each other.

/// <summary>
/// The leader's member list. Followers do not hear from each other, so the leader piggybacks roster deltas on its stats requests.
/// The statuses are informational only. The names are also used when a server is admitted.
/// </summary>
/// <param name="firstVersion">A random number, so that the versions of two leaders differ.</param>
internal sealed class Roster(ulong firstVersion)
{
    // Keeps a message small. A larger roster takes several stats requests.
    private const int DeltaMembersMax = 64;
    private const int EntriesMax = 2 * Limits.ConfigurationServersMax;

    private readonly SortedDictionary<ServerId, Entry> _entries = [];

    // On a follower: the entries that the leader has not sent since it started a full resend.
    private readonly SortedSet<ServerId> _unconfirmed = [];

    // On the leader: the versions that the followers have acknowledged, and the range of versions created in this term.
    private readonly Lookup<ServerId, ulong> _followers = new();
    private ulong _termVersion = firstVersion;
    private ulong _lastVersion = firstVersion;

    /// <summary>On a follower: the version of the leader's roster that it has; 0 for none.</summary>
    public ulong Version { get; private set; }

    /// <summary>All entries, ordered by id.</summary>
    public IEnumerable<Entry> All => _entries.Values;

    /// <summary>Returns the entry of a server; <see langword="null"/> if it has none.</summary>
    public Entry? Find(ServerId id) => _entries.GetValueOrDefault(id);

    /// <summary>Begins a term of leadership, in which every follower gets the whole roster.</summary>
    public void BeginTerm()
    {
        _followers.Clear();
        _termVersion = ++_lastVersion;
        Version = 0;
    }

    /// <summary>On the leader: updates the roster from its current member list.</summary>
    public void Update(IEnumerable<AgentMember> members, MonoTime now)
    {
        foreach (AgentMember member in members)
        {
            if (Find(member.Id) is not { } known || known.Version < _termVersion || !AreEqual(known.Member, member))
            {
                Put(new Entry(member, now, ++_lastVersion));
            }
        }
    }

    /// <summary>On the leader: returns the oldest changes that a follower does not have.</summary>
    public RosterDelta DeltaFor(ServerId follower)
    {
        bool isOfThisTerm = _followers.TryFind(follower, out ulong known) && known >= _termVersion && known <= _lastVersion;
        ulong since = isOfThisTerm ? known : 0;
        Entry[] changed = since == _lastVersion
            ? []
            : [.. All.Where(entry => entry.Version > Math.Max(since, _termVersion)).OrderBy(static entry => entry.Version)
                .Take(DeltaMembersMax)];
        return new(since, changed.Length > 0 ? changed[^1].Version : since, [.. changed.Select(static entry => entry.Member)]);
    }

    /// <summary>On the leader: records the version that a follower has reported.</summary>
    public void Acknowledge(ServerId follower, ulong version) => _followers[follower] = version;

    /// <summary>
    /// On a follower: applies a delta from the leader. A delta that does not continue from the follower's version is skipped. The
    /// leader learns that from the response.
    /// </summary>
    public void Apply(RosterDelta? delta, MonoTime now)
    {
        if (delta is null || (delta.Since != 0 && delta.Since != Version))
        {
            return;
        }

        if (delta.Since == 0)
        {
            _unconfirmed.UnionWith(_entries.Keys);
        }

        Version = delta.Through;
        foreach (AgentMember member in delta.Members)
        {
            Put(new Entry(member, now, Version: 0));
        }

        if (delta.Members.Count < DeltaMembersMax)
        {
            MarkUnconfirmedLeft();
        }
    }

    // The leader does not know these servers, so it would never report their failure.
    private void MarkUnconfirmedLeft()
    {
        foreach (ServerId id in _unconfirmed)
        {
            if (Find(id) is { } entry)
            {
                _entries[id] = entry with { Member = entry.Member with { Status = NodeStatus.Left } };
            }
        }

        _unconfirmed.Clear();
    }

    private void Put(Entry entry)
    {
        _entries[entry.Member.Id] = entry;
        _unconfirmed.Remove(entry.Member.Id);
        if (_entries.Count > EntriesMax)
        {
            // Evicts the oldest entry, if possible of a server that is not alive.
            Entry evicted = All.MinBy(static one => (one.Member.Status == NodeStatus.Alive, one.At))!;
            _entries.Remove(evicted.Member.Id);
        }
    }

    private static bool AreEqual(AgentMember one, AgentMember other) =>
        one with { Meta = other.Meta } == other && HaveSameTags(one, other);

    private static bool HaveSameTags(AgentMember one, AgentMember other) =>
        one.Meta.Count == other.Meta.Count && one.Meta.All(tag =>
            other.Meta.TryGetValue(tag.Key, out string? value) && string.Equals(value, tag.Value, StringComparison.Ordinal));

    /// <summary>A server as reported by a leader.</summary>
    /// <param name="Member">The server.</param>
    /// <param name="At">When this server learned it.</param>
    /// <param name="Version">The version in which this server changed it as the leader; otherwise 0.</param>
    internal sealed record Entry(AgentMember Member, MonoTime At, ulong Version);
}
