using RaftSim.Autopilot;
using RaftSim.Raft;

namespace RaftSim.Server;

/// <summary>
/// Lists all servers for an operator. A server is alive if this one has heard from it within the failure timeout, or if the
/// leader reports it as alive.
/// </summary>
/// <param name="options">The settings of this server.</param>
/// <param name="members">The servers that it has heard from.</param>
/// <param name="roster">The member list received from leaders.</param>
/// <param name="names">The member names.</param>
/// <param name="codeVersion">The <see cref="IStateMachine.CodeVersion"/> of this server.</param>
internal sealed class MemberView(ServerOptions options, MemberTable members, Roster roster, NodeNames names, int codeVersion)
{
    /// <summary>The name of a server whose name is not known.</summary>
    public const string Unknown = "(unknown)";

    /// <summary>Returns the servers, ordered by id, including those that others have replaced.</summary>
    /// <param name="status">The status of this server's consensus engine.</param>
    /// <param name="leaderSince">When this server last became the leader.</param>
    /// <param name="recoveredThrough">Its last log index at startup.</param>
    /// <param name="now">The current time.</param>
    public Observation[] List(RaftStatus status, MonoTime leaderSince, LogIndex recoveredThrough, MonoTime now)
    {
        // A new leader, and a follower that has lost its leader, need some time to hear from the others directly.
        bool isLeader = status.Role == RaftRole.Leader;
        MonoTime? leaderContact = isLeader ? leaderSince : status.LeaderContact;
        bool trustsLeader = leaderContact is { } contact && IsRecent(contact, now);
        SortedDictionary<ServerId, Observation> observations = [];
        foreach ((AgentMember member, MonoTime at, _) in roster.All)
        {
            observations[member.Id] = new(member, trustsLeader && member.Status == NodeStatus.Alive, at);
        }

        foreach (Member member in members.All)
        {
            Observation? reported = observations.GetValueOrDefault(member.Id);
            if (FindProcess(member.Id, status.Configuration, reported, now) == member
                && members.FindLatest(member.Address) == member)
            {
                observations[member.Id] = Merge(reported, member, now);
            }
        }

        foreach (ConfiguredServer server in status.Configuration.Servers)
        {
            // The entry that adds a server reaches a follower before the roster does.
            bool isNew = !isLeader && trustsLeader && server.AddedAt > recoveredThrough;
            if (!observations.ContainsKey(server.Id))
            {
                observations[server.Id] = new(Describe(server.Id, server.Address, null), isNew, now);
            }
        }

        observations[status.Self] = new(DescribeSelf(status.Self), IsAlive: true, now);
        return [.. observations.Values.Select(one => one with
        {
            Member = one.Member with { Status = StatusOf(one, status.Configuration) },
        })];
    }

    /// <summary>Omits each server that has left, if a later one has its address or its name.</summary>
    public static AgentMember[] WithoutReplaced(Observation[] all) =>
        [.. all.Where(one => one.Member.Status != NodeStatus.Left || !IsReplaced(one, all)).Select(static one => one.Member)];

    private static bool IsReplaced(Observation left, Observation[] all) => Array.Exists(all, other => Replaces(other, left));

    // A process at another address may be a clone. It describes a server only while it runs, and the configured one does not.
    private Member? FindProcess(ServerId id, Configuration configuration, Observation? reported, MonoTime now)
    {
        Member latest = members.FindLatest(id)!;
        if (!configuration.TryFind(id, out ConfiguredServer server))
        {
            return latest;
        }

        Member? original = members.FindLatest(server.Address) is { } occupant && occupant.Id == id ? occupant : null;
        bool isReportedThere = reported is { IsAlive: true } && reported.Member.Address.IsSameAs(server.Address);
        bool isAliveThere = isReportedThere || (original is not null && IsRecent(original.HeardAt, now));
        return isAliveThere || !IsRecent(latest.HeardAt, now) ? original : latest;
    }

    // The newer description wins, unless it is not based on an announcement. A follower may never hear from a server again, and
    // its last message may have been delayed. So the leader's description of a live server eventually wins.
    private Observation Merge(Observation? reported, Member heard, MonoTime now)
    {
        bool isAnnouncedLater = reported is not null && heard.AnnouncedAt >= reported.At;
        bool isNewer = isAnnouncedLater && (reported is { IsAlive: false } || IsRecent(heard.AnnouncedAt, now));
        bool isBetter = isNewer || reported is { Member.Version.Length: 0 };
        bool preferLocal = reported is null || (heard.Announcement is not null && isBetter);
        AgentMember member = preferLocal ? Describe(heard.Id, heard.Address, heard.Announcement) : reported!.Member;
        return new(
            member,
            reported is { IsAlive: true } || IsRecent(heard.HeardAt, now),
            reported is null ? heard.HeardAt : MonoTime.Max(reported.At, heard.HeardAt));
    }

    private static bool Replaces(Observation later, Observation left)
    {
        bool isLater = later.Member.Status != NodeStatus.Left || later.At > left.At;
        return isLater && (later.Member.Address.IsSameAs(left.Member.Address) || HaveSameName(later.Member, left.Member));
    }

    private static bool HaveSameName(AgentMember one, AgentMember other) =>
        other.Node is not Unknown && string.Equals(one.Node, other.Node, StringComparison.Ordinal);

    private static NodeStatus StatusOf(Observation server, Configuration configuration)
    {
        NodeStatus unresponsive = configuration.Contains(server.Member.Id) ? NodeStatus.Failed : NodeStatus.Left;
        return server.IsAlive ? NodeStatus.Alive : unresponsive;
    }

    private AgentMember Describe(ServerId id, ServerAddress address, Announcement? announcement) =>
        new(id, announcement?.MemberName ?? NameAt(address), address, default)
        {
            Region = announcement?.Region ?? options.Region,
            Version = announcement?.Version ?? "",
            CodeVersion = announcement?.CodeVersion,
            RaftProtocol = announcement?.RaftProtocol ?? 0,
            Meta = announcement?.Meta ?? SortedTags.Empty,
        };

    private AgentMember DescribeSelf(ServerId self) => new(self, names.Own, options.Address, default)
    {
        Region = options.Region,
        Version = options.Version,
        CodeVersion = codeVersion,
        RaftProtocol = AutopilotView.RaftProtocol,
        Meta = options.Meta,
    };

    private string NameAt(ServerAddress address) => names.At(address) is { Length: > 0 } name ? name : Unknown;

    private bool IsRecent(MonoTime time, MonoTime now) => members.Listening.Elapsed(time, now) <= options.FailureTimeout;

    /// <summary>What is known about a server, and when that was last updated.</summary>
    internal sealed record Observation(AgentMember Member, bool IsAlive, MonoTime At);
}
